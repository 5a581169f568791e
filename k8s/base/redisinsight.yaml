# RedisInsight, which sees Redis through Mastergate and so stays with the master too.
apiVersion: v1
kind: Service
metadata:
  name: redisinsight
  labels: {app.kubernetes.io/name: redisinsight}
spec:
  selector: {app.kubernetes.io/name: redisinsight}
  ports:
    - {name: http, port: 5540, targetPort: http}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: redisinsight
  labels: {app.kubernetes.io/name: redisinsight}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 256Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redisinsight
  labels: {app.kubernetes.io/name: redisinsight}
  annotations:
    checkov.io/skip1: CKV_K8S_35=RedisInsight takes the password of its preset connection from the environment only
spec:
  replicas: 1
  # Its volume can be mounted once.
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: redisinsight}
  template:
    metadata:
      labels: {app.kubernetes.io/name: redisinsight}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 11000
        runAsGroup: 11000
        fsGroup: 11000
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: redisinsight
          image: redis/redisinsight:2.70
          imagePullPolicy: IfNotPresent
          # The image's own entrypoint, with the first line of the Secret: that may end in a newline, or have the former password after it.
          command:
            - sh
            - -c
            - |
              RI_REDIS_PASSWORD=$(printf '%s\n' "$RI_REDIS_PASSWORD" | tr -d '\r' | grep -m 1 .)
              exec ./docker-entry.sh node redisinsight/api/dist/src/main
          env:
            - {name: RI_APP_HOST, value: 0.0.0.0}
            - {name: RI_APP_PORT, value: "5540"}
            - {name: RI_APP_FOLDER_ABSOLUTE_PATH, value: /data}
            - {name: RI_REDIS_HOST, value: mastergate}
            - {name: RI_REDIS_PORT, value: "6379"}
            - {name: RI_REDIS_ALIAS, value: mastergate}
            - name: RI_REDIS_PASSWORD
              valueFrom: {secretKeyRef: {name: client-password, key: clients}}
          ports:
            - {name: http, containerPort: 5540}
          startupProbe:
            httpGet: {path: /api/health/, port: http}
            periodSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: /api/health/, port: http}
            periodSeconds: 10
          livenessProbe:
            httpGet: {path: /api/health/, port: http}
            periodSeconds: 30
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 256Mi, ephemeral-storage: 64Mi}
            limits: {cpu: 500m, memory: 768Mi, ephemeral-storage: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: redisinsight}
        - name: tmp
          emptyDir: {sizeLimit: 128Mi}
