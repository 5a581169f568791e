{{- if .Values.backup.enabled }}
{{- $name := include "mastergate.name" . }}
{{- $v := .Values.backup }}
{{- $part := dict "root" . "component" "backup" }}
# The scripts are those of k8s/components/backup.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-backup
  {{- include "mastergate.metadata" $part | nindent 2 }}
data:
  # For the modules that it names.
  redis.conf: |
    {{- printf "%s\n%s\n" (.Files.Get "files/redis.conf") .Values.redis.config | nindent 4 }}
  {{- (.Files.Glob "files/backup/*.{sh,lua}").AsConfig | nindent 2 }}
  {{- (.Files.Glob "files/scripts/modules.sh").AsConfig | nindent 2 }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  # Stays when the release is uninstalled.
  {{- include "mastergate.metadata" (merge (dict "annotations" (dict "helm.sh/resource-policy" "keep")) $part) | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $v.storage.class }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests: {storage: {{ $v.storage.size | toJson }}}
{{- range $job := list "backup" "restore" }}
{{- $restores := eq $job "restore" }}
---
apiVersion: {{ ternary "batch/v1" "batch/v1beta1" (semverCompare ">=1.21-0" $.Capabilities.KubeVersion.Version) }}
kind: CronJob
metadata:
  name: {{ $name }}-{{ $job }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  schedule: {{ $v.schedule | quote }}
  # A restore runs when somebody makes a Job of it.
  suspend: {{ $restores }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      ttlSecondsAfterFinished: 86400
      backoffLimit: {{ ternary 0 2 $restores }}
      template:
        metadata:
          labels:
            {{- include "mastergate.selector" $part | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "mastergate.pod" (merge (dict "values" $.Values.redis "user" 10999) $part) | nindent 10 }}
          containers:
            - name: {{ $job }}
              image: {{ $.Values.redis.image | quote }}
              imagePullPolicy: IfNotPresent
              command: [sh, /scripts/{{ $job }}.sh]
              env:
                - {name: HOST, value: {{ $name | quote }}}
                - {name: PORT, value: {{ $.Values.service.ports.redis | quote }}}
                - {name: PASSWORD_FILE, value: /run/secrets/redis/clients}
                {{- if include "mastergate.tlsSecret" $ }}
                - {name: TLS_DIR, value: /run/secrets/redis}
                {{- end }}
                {{- if $restores }}
                - {name: COMMON, value: /scripts}
                - {name: CONFIG, value: /scripts/redis.conf}
                # A file in the volume; empty for the newest.
                - {name: BACKUP, value: ""}
                - {name: OVERWRITE, value: "no"}
                {{- else }}
                - {name: KEEP, value: {{ $v.keep | quote }}}
                {{- end }}
              resources:
                requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
                limits: {cpu: "1", memory: {{ $v.memory | toJson }}, ephemeral-storage: 64Mi}
              securityContext:
                {{- include "mastergate.container" $ | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups, readOnly: {{ $restores }}}
                - {name: scripts, mountPath: /scripts, readOnly: true}
                - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ $name }}-backups}
            - name: scripts
              configMap: {name: {{ $name }}-backup}
            - name: tmp
              emptyDir: {sizeLimit: 16Mi}
            {{- include "mastergate.secrets" (dict "root" $ "names" (list "clients")) | trim | nindent 12 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-backup
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "mastergate.selector" $part | nindent 6 }}
  # Nobody comes in.
  policyTypes: [Ingress]
{{- end }}
{{- end }}
