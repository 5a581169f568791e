# On another kind of storage than the servers', where there is one.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backups
  labels: {app.kubernetes.io/name: backup}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 5Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  labels: {app.kubernetes.io/name: backup}
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      ttlSecondsAfterFinished: 86400
      backoffLimit: 2
      template:
        metadata:
          labels: {app.kubernetes.io/name: backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10999
            runAsGroup: 10999
            fsGroup: 10999
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: redis:7.4-bookworm
              imagePullPolicy: IfNotPresent
              command: [sh, /scripts/backup.sh]
              env:
                - {name: HOST, value: mastergate}
                - {name: PASSWORD_FILE, value: /run/secrets/redis/clients}
                # So many files are kept.
                - {name: KEEP, value: "14"}
              envFrom:
                - configMapRef: {name: redis-cluster}
              resources:
                requests: {cpu: 50m, memory: 32Mi, ephemeral-storage: 16Mi}
                # The check of the file loads each value whole, and one value may be all data.
                limits: {cpu: 500m, memory: 512Mi, ephemeral-storage: 64Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: scripts, mountPath: /scripts, readOnly: true}
                - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: backups}
            - name: scripts
              configMap: {name: backup-scripts}
            - name: passwords
              projected:
                defaultMode: 0440
                sources:
                  - secret: {name: client-password}
                  - secret: {name: redis-tls, optional: true}
---
# Never runs by itself: kubectl create job --from=cronjob/restore restore
apiVersion: batch/v1
kind: CronJob
metadata:
  name: restore
  labels: {app.kubernetes.io/name: backup}
spec:
  schedule: "0 0 1 1 *"
  suspend: true
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      ttlSecondsAfterFinished: 86400
      backoffLimit: 0
      template:
        metadata:
          labels: {app.kubernetes.io/name: backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10999
            runAsGroup: 10999
            fsGroup: 10999
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: restore
              image: redis:7.4-bookworm
              imagePullPolicy: IfNotPresent
              command: [sh, /scripts/restore.sh]
              env:
                - {name: HOST, value: mastergate}
                - {name: PASSWORD_FILE, value: /run/secrets/redis/clients}
                # A file in the volume; empty for the newest.
                - {name: BACKUP, value: ""}
                - {name: OVERWRITE, value: "no"}
              envFrom:
                - configMapRef: {name: redis-cluster}
              resources:
                requests: {cpu: 50m, memory: 256Mi, ephemeral-storage: 16Mi}
                # It holds all data once more: as much as a server.
                limits: {cpu: "1", memory: 512Mi, ephemeral-storage: 64Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups, readOnly: true}
                - {name: scripts, mountPath: /scripts, readOnly: true}
                - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
                - {name: tmp, mountPath: /tmp}
                - {name: common, mountPath: /common, readOnly: true}
                - {name: config, mountPath: /config, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: backups}
            - name: scripts
              configMap: {name: backup-scripts}
            - name: passwords
              projected:
                defaultMode: 0440
                sources:
                  - secret: {name: client-password}
                  - secret: {name: redis-tls, optional: true}
            - name: tmp
              emptyDir: {sizeLimit: 16Mi}
            - name: common
              configMap: {name: redis-scripts}
            - name: config
              configMap: {name: redis-config}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: backup
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: backup}
  policyTypes: [Ingress, Egress]
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: mastergate}
      ports:
        - {port: 6379}
