# Three sentinels. Each keeps on its volume who it is and who the master is.
apiVersion: v1
kind: Service
metadata:
  name: sentinel
  labels: {app.kubernetes.io/name: sentinel}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: sentinel}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sentinel
  labels: {app.kubernetes.io/name: sentinel}
spec:
  serviceName: sentinel
  # cluster.env says how many.
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: sentinel}
  template:
    metadata:
      labels: {app.kubernetes.io/name: sentinel}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A sentinel stands still while it waits for a name. After 2 s of that it decides nothing for 30 s, and one lost packet would take 5 s.
      dnsConfig: {options: [{name: timeout, value: "1"}]}
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 10999
        runAsGroup: 10999
        fsGroup: 10999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Two sentinels on one node are lost together, and the third alone decides nothing.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sentinel}
      containers:
        - name: sentinel
          image: redis:7.4-bookworm
          imagePullPolicy: IfNotPresent
          command: [sh, /scripts/sentinel.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: .$(POD_NAMESPACE).svc.$(CLUSTER_DOMAIN).}
            - {name: SELF, value: $(POD_NAME).sentinel}
            - {name: REDIS_PASSWORD_FILE, value: /run/secrets/redis/redis}
            - {name: SENTINEL_PASSWORD_FILE, value: /run/secrets/redis/sentinel}
          envFrom:
            - configMapRef: {name: redis-cluster}
          ports:
            - {name: sentinel, containerPort: 26379}
          startupProbe:
            tcpSocket: {port: sentinel}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            exec: {command: [sh, -c, 'REDISCLI_AUTH=$(cat "$SENTINEL_PASSWORD_FILE") redis-cli ${TLS_DIR:+--tls --cacert "$TLS_DIR/ca.crt"} -p 26379 PING | grep -q PONG']}
            periodSeconds: 5
            timeoutSeconds: 2
          livenessProbe:
            tcpSocket: {port: sentinel}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 32Mi, ephemeral-storage: 16Mi}
            limits: {cpu: 200m, memory: 64Mi, ephemeral-storage: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
      volumes:
        - name: scripts
          configMap: {name: redis-scripts}
        - name: passwords
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: redis-password}
              - secret: {name: sentinel-password}
              # components/tls
              - secret: {name: redis-tls, optional: true}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 64Mi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: sentinel}
