# The address that applications use: mastergate:6379 for Redis clients, mastergate:7379 for HTTP.
apiVersion: v1
kind: Service
metadata:
  name: mastergate
  labels: {app.kubernetes.io/name: mastergate}
spec:
  selector: {app.kubernetes.io/name: mastergate}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 7379, targetPort: http}
---
# For Prometheus alone, so that applications do not see the admin port beside the others.
apiVersion: v1
kind: Service
metadata:
  name: mastergate-admin
  labels: {app.kubernetes.io/name: mastergate, app.kubernetes.io/component: admin}
spec:
  clusterIP: None
  # What is not ready is worth watching too.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: mastergate}
  ports:
    - {name: admin, port: 9379, targetPort: admin}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mastergate
  labels: {app.kubernetes.io/name: mastergate}
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: mastergate}
  template:
    metadata:
      labels: {app.kubernetes.io/name: mastergate}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Longer than preStop (5 s) and drain_timeout (25 s) together.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: mastergate}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: mastergate}
      containers:
        - name: mastergate
          image: mastergate:0.10.0
          imagePullPolicy: IfNotPresent
          args: [run, --config, /etc/mastergate/mastergate.yaml]
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 7379}
            - {name: admin, containerPort: 9379}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            failureThreshold: 30
          # The process alone: killing the proxy mends no Redis.
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # In a failover, clients wait here, which is better than being refused everywhere.
          readinessProbe:
            httpGet: {path: "/readyz?holding=ok", port: admin}
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 4
          lifecycle:
            # Until every node knows that no new connection goes here; then SIGTERM drains.
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 250m, memory: 64Mi, ephemeral-storage: 16Mi}
            limits: {cpu: "2", memory: 512Mi, ephemeral-storage: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/mastergate, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/mastergate, readOnly: true}
      volumes:
        - name: config
          configMap: {name: mastergate-config}
        - name: passwords
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: client-password}
              - secret: {name: redis-password}
              # There is none before a Redis Cluster.
              - secret: {name: sentinel-password, optional: true}
              # components/tls
              - secret: {name: redis-tls, optional: true}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mastergate
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: mastergate}
