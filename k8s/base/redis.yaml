# Three Redis servers, each with a volume. Which of them is the master is the sentinels' decision.
apiVersion: v1
kind: Service
metadata:
  name: redis
  labels: {app.kubernetes.io/name: redis}
spec:
  clusterIP: None
  # A server is found by its name also before it is ready: the replicas and the sentinels make it ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: redis}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  labels: {app.kubernetes.io/name: redis}
spec:
  serviceName: redis
  # cluster.env says how many.
  replicas: 3
  # All at once: after an outage of the whole cluster the last master may be any of them.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: redis}
  template:
    metadata:
      labels: {app.kubernetes.io/name: redis}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The stop script moves the master, which takes some seconds; then Redis saves.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10999
        runAsGroup: 10999
        fsGroup: 10999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: redis}
      containers:
        - name: redis
          image: redis:7.4-bookworm
          imagePullPolicy: IfNotPresent
          command: [sh, /scripts/redis.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: .$(POD_NAMESPACE).svc.$(CLUSTER_DOMAIN).}
            - {name: SELF, value: $(POD_NAME).redis}
            # In bytes; the start script takes its maxmemory from it.
            - name: MEMORY_LIMIT
              valueFrom: {resourceFieldRef: {containerName: redis, resource: limits.memory}}
            - {name: REDIS_PASSWORD_FILE, value: /run/secrets/redis/redis}
            - {name: SENTINEL_PASSWORD_FILE, value: /run/secrets/redis/sentinel}
          envFrom:
            - configMapRef: {name: redis-cluster}
          ports:
            - {name: redis, containerPort: 6379}
          # Waiting for the sentinels and loading the data may take minutes.
          startupProbe:
            exec: {command: [sh, -c, 'REDISCLI_AUTH=$(cat "$REDIS_PASSWORD_FILE") redis-cli ${TLS_DIR:+--tls --cacert "$TLS_DIR/ca.crt"} PING | grep -q PONG']}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # In step: an update goes on to the next server only when this one could be the master.
          readinessProbe:
            exec:
              command: [sh, -c, 'REDISCLI_AUTH=$(cat "$REDIS_PASSWORD_FILE") redis-cli ${TLS_DIR:+--tls --cacert "$TLS_DIR/ca.crt"} INFO replication |
                        grep -q -e ^role:master -e ^master_link_status:up']
            # For 30 s, the DNS may still tell the sentinels this pod's former address, and they could not hand the master over to it.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 2
          # Any answer will do, also that it is busy or loading. One that is frozen gives none, and its port would still be open.
          livenessProbe:
            # Some kubelets ignore timeoutSeconds, and the timeout of BusyBox would leave a zombie at each probe.
            exec: {command: [sh, -c, 'export REDISCLI_AUTH="$(cat "$REDIS_PASSWORD_FILE")"; sleep 9 & alarm=$!;
                (redis-cli ${TLS_DIR:+--tls --cacert "$TLS_DIR/ca.crt"} PING >/dev/null 2>&1; status=$?; kill $alarm; exit $status) & wait $alarm 2>/dev/null && exit 1; wait $!']}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            preStop:
              # What it says goes to the pod's log.
              exec: {command: [sh, -c, sh /scripts/redis-stop.sh >/proc/1/fd/1]}
          resources:
            requests: {cpu: 100m, memory: 256Mi, ephemeral-storage: 16Mi}
            limits: {cpu: "1", memory: 512Mi, ephemeral-storage: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
      volumes:
        - name: scripts
          configMap: {name: redis-scripts}
        - name: config
          configMap: {name: redis-config}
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
          requests: {storage: 1Gi}
---
# Nodes are drained one server at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: redis}
