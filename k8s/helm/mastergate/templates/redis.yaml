{{- if .Values.redis.enabled }}
{{- $name := include "mastergate.name" . }}
{{- $v := .Values.redis }}
{{- $tls := include "mastergate.tlsSecret" . }}
{{- $config := printf "%s\n%s\n" (.Files.Get "files/redis.conf") $v.config }}
{{- $ask := "redis-cli ${TLS_DIR:+--tls --cacert \"$TLS_DIR/ca.crt\"}" }}
{{- $main := dict "root" . "component" "redis" }}
# The scripts and redis.conf are those of k8s/base.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-redis
  {{- include "mastergate.metadata" $main | nindent 2 }}
data:
  redis.conf: |
    {{- $config | nindent 4 }}
  {{- (.Files.Glob "files/scripts/*.sh").AsConfig | nindent 2 }}
  {{- (.Files.Glob "files/redis-exporter/*.sh").AsConfig | nindent 2 }}
{{- range $kind := list "redis" "sentinel" }}
{{- $isServer := eq $kind "redis" }}
{{- $part := dict "root" $ "component" $kind }}
{{- $own := printf "%s-%s" $name $kind }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  clusterIP: None
  # Found by name also before it is ready: the others make it ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "mastergate.selector" $part | nindent 4 }}
  ports:
    - {name: {{ $kind }}, port: {{ ternary 6379 26379 $isServer }}, targetPort: {{ $kind }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  serviceName: {{ $own | quote }}
  replicas: {{ ternary $v.servers $v.sentinels $isServer }}
  # All at once: after an outage the last master may be any of them.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "mastergate.selector" $part | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "mastergate.selector" $part | nindent 8 }}
        {{- with merge (dict) $v.podLabels $.Values.labels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ printf "%s%s" $config (($.Files.Glob "files/scripts/*.sh").AsConfig) | sha256sum }}
        {{- with merge (dict) $v.podAnnotations $.Values.annotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "mastergate.pod" (merge (dict "values" $v "user" 10999) $part) | nindent 6 }}
      {{- if not $isServer }}
      # A sentinel stands still while it waits for a name. After 2 s of that it decides nothing for 30 s.
      dnsConfig: {options: [{name: timeout, value: "1"}]}
      {{- end }}
      # The stop script moves the master, which takes some seconds; then Redis saves.
      terminationGracePeriodSeconds: {{ ternary 60 15 $isServer }}
      containers:
        - name: {{ $kind }}
          image: {{ $v.image | quote }}
          imagePullPolicy: IfNotPresent
          command: [sh, /scripts/{{ $kind }}.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: SELF, value: $(POD_NAME).{{ $own }}}
            - {name: DOMAIN, value: {{ printf ".%s.svc.%s." $.Release.Namespace $.Values.clusterDomain | quote }}}
            - {name: MASTER_NAME, value: {{ $.Values.sentinel.masterName | quote }}}
            - {name: SERVERS, value: {{ include "mastergate.pods" (dict "name" (printf "%s-redis" $name) "count" $v.servers) | quote }}}
            - {name: SENTINELS, value: {{ include "mastergate.pods" (dict "name" (printf "%s-sentinel" $name) "count" $v.sentinels) | quote }}}
            - {name: START_WAIT, value: "60"}
            - {name: PASSWORD_OVERLAP, value: "600"}
            - {name: DOWN_AFTER, value: {{ $v.downAfter | int | quote }}}
            - {name: FAILOVER_TIMEOUT, value: "15000"}
            - {name: REDIS_PASSWORD_FILE, value: /run/secrets/redis/redis}
            - {name: SENTINEL_PASSWORD_FILE, value: /run/secrets/redis/sentinel}
            {{- if $tls }}
            - {name: TLS_DIR, value: /run/secrets/redis}
            {{- end }}
            {{- if $isServer }}
            # In bytes; the start script takes its maxmemory from it.
            - name: MEMORY_LIMIT
              valueFrom: {resourceFieldRef: {containerName: redis, resource: limits.memory}}
            {{- end }}
          ports:
            - {name: {{ $kind }}, containerPort: {{ ternary 6379 26379 $isServer }}}
          {{- if $isServer }}
          # Waiting for the sentinels and loading the data may take minutes.
          startupProbe:
            exec: {command: [sh, -c, 'REDISCLI_AUTH=$(cat "$REDIS_PASSWORD_FILE") {{ $ask }} PING | grep -q PONG']}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          readinessProbe:
            exec:
              command: [sh, -c, 'REDISCLI_AUTH=$(cat "$REDIS_PASSWORD_FILE") {{ $ask }} INFO replication | grep -q -e ^role:master -e ^master_link_status:up']
            # For 30 s, the DNS may still tell the sentinels this pod's former address, and they could not hand the master over to it.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 2
          # Any answer will do. One that is frozen gives none.
          livenessProbe:
            # Some kubelets ignore timeoutSeconds, and the timeout of BusyBox would leave a zombie at each probe.
            exec: {command: [sh, -c, 'export REDISCLI_AUTH="$(cat "$REDIS_PASSWORD_FILE")"; sleep 9 & alarm=$!;
                ({{ $ask }} PING >/dev/null 2>&1; status=$?; kill $alarm; exit $status) & wait $alarm 2>/dev/null && exit 1; wait $!']}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            preStop:
              # What it says goes to the pod's log.
              exec: {command: [sh, -c, sh /scripts/redis-stop.sh >/proc/1/fd/1]}
          resources:
            {{- toYaml $v.resources | nindent 12 }}
          {{- else }}
          startupProbe:
            tcpSocket: {port: sentinel}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            exec: {command: [sh, -c, 'REDISCLI_AUTH=$(cat "$SENTINEL_PASSWORD_FILE") {{ $ask }} -p 26379 PING | grep -q PONG']}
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
          {{- end }}
          securityContext:
            {{- include "mastergate.container" $ | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: scripts, mountPath: /config, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
        {{- if and $isServer $v.exporter.enabled }}
        - name: exporter
          image: {{ $v.exporter.image | quote }}
          imagePullPolicy: IfNotPresent
          command: [sh, /scripts/exporter.sh]
          env:
            - {name: REDIS_PASSWORD_FILE, value: /run/secrets/redis/redis}
            {{- if $tls }}
            - {name: TLS_DIR, value: /run/secrets/redis}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /health, port: metrics}
          livenessProbe:
            httpGet: {path: /health, port: metrics}
            periodSeconds: 30
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 32Mi, ephemeral-storage: 16Mi}
            limits: {cpu: 100m, memory: 64Mi, ephemeral-storage: 64Mi}
          securityContext:
            {{- include "mastergate.container" $ | nindent 12 }}
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/redis, readOnly: true}
        {{- end }}
      volumes:
        - name: scripts
          configMap: {name: {{ $name }}-redis}
        {{- include "mastergate.secrets" (dict "root" $ "names" (list "redis" "sentinel")) | trim | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.storage.class }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ ternary $v.storage.servers $v.storage.sentinels $isServer | toJson }}}
---
apiVersion: {{ ternary "policy/v1" "policy/v1beta1" (semverCompare ">=1.21-0" $.Capabilities.KubeVersion.Version) }}
kind: PodDisruptionBudget
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "mastergate.selector" $part | nindent 6 }}
{{- end }}
{{- end }}
