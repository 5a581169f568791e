{{- include "mastergate.check" . }}
{{- $name := include "mastergate.name" . }}
{{- $main := dict "root" . "component" "mastergate" }}
{{- $passwords := include "mastergate.passwords" . | fromYaml }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
  {{- include "mastergate.metadata" $main | nindent 2 }}
data:
  mastergate.yaml: |
    {{- include "mastergate.settings" . | nindent 4 }}
{{- range $replicas := ternary (list false true) (list false) .Values.replicas.enabled }}
{{- $own := ternary (printf "%s-replicas" $name) $name $replicas }}
{{- $part := dict "root" $ "component" (ternary "replicas" "mastergate" $replicas) }}
{{- $speaksSentinel := and $.Values.sentinelPort.enabled (not $replicas) }}
{{- $service := ternary (dict "type" "ClusterIP" "annotations" dict "ports" $.Values.service.ports "nodePorts" dict) $.Values.service $replicas }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" (merge (dict "annotations" $service.annotations) $part) | nindent 2 }}
spec:
  type: {{ $service.type }}
  {{- if ne $service.type "ClusterIP" }}
  externalTrafficPolicy: {{ include "mastergate.traffic" $service }}
  {{- end }}
  {{- if eq $service.type "LoadBalancer" }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ . | quote }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "mastergate.selector" $part | nindent 4 }}
  ports:
    {{- range $port := list "redis" "http" }}
    - name: {{ $port }}
      port: {{ index $service.ports $port }}
      targetPort: {{ $port }}
      {{- with index $service.nodePorts $port }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
    {{- if $speaksSentinel }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  {{- if $replicas }}
  replicas: {{ $.Values.replicas.replicaCount }}
  {{- else if not $.Values.autoscaling.enabled }}
  replicas: {{ $.Values.replicaCount }}
  {{- end }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels:
      {{- include "mastergate.selector" $part | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "mastergate.selector" $part | nindent 8 }}
        {{- with merge (dict) $.Values.podLabels $.Values.labels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        # A changed setting makes new pods, one after the other.
        checksum/settings: {{ include "mastergate.settings" $ | sha256sum }}
        {{- with merge (dict) $.Values.podAnnotations $.Values.annotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "mastergate.pod" (merge (dict "values" $.Values "user" 10001) $part) | nindent 6 }}
      # Longer than preStop and drain_timeout together.
      terminationGracePeriodSeconds: {{ add $.Values.drainSeconds 15 }}
      containers:
        - name: mastergate
          image: {{ printf "%s:%s" $.Values.image.repository ($.Values.image.tag | default $.Chart.AppVersion) | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args:
            - run
            - --config
            - /etc/mastergate/mastergate.yaml
            {{- if $speaksSentinel }}
            - --listen-sentinel=:26379
            - {{ $.Values.sentinelPort.announce | default (printf "%s.%s:%v" $name $.Release.Namespace $service.ports.redis) | print "--listen-announce=" | quote }}
            {{- end }}
            {{- if and $.Values.confirmWrites (not $replicas) }}
            - --writes-confirm=replicas
            - --failover-empty-master=replace
            {{- end }}
            {{- with $.Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if or $replicas $.Values.extraEnv }}
          env:
            {{- if $replicas }}
            - {name: MASTERGATE_REDIS_READ_POLICY, value: prefer_replica}
            {{- if $.Values.redis.enabled }}
            - {name: MASTERGATE_REDIS_USER, value: mastergate-reader}
            {{- end }}
            {{- end }}
            {{- with $.Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 7379}
            - {name: admin, containerPort: 9379}
            {{- if $speaksSentinel }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
          # In a failover, clients wait here.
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
            {{- toYaml $.Values.resources | nindent 12 }}
          securityContext:
            {{- include "mastergate.container" $ | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/mastergate, readOnly: true}
            {{- if or $passwords (include "mastergate.tlsSecret" $) }}
            - {name: passwords, mountPath: /run/secrets/mastergate, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}-config}
        {{- if or $passwords (include "mastergate.tlsSecret" $) }}
        {{- include "mastergate.secrets" (dict "root" $ "names" (list "redis" "sentinel" "clients")) | trim | nindent 8 }}
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- if $.Values.podDisruptionBudget.enabled }}
---
apiVersion: {{ ternary "policy/v1" "policy/v1beta1" (semverCompare ">=1.21-0" $.Capabilities.KubeVersion.Version) }}
kind: PodDisruptionBudget
metadata:
  name: {{ $own | quote }}
  {{- include "mastergate.metadata" $part | nindent 2 }}
spec:
  maxUnavailable: {{ $.Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- include "mastergate.selector" $part | nindent 6 }}
{{- end }}
{{- end }}
---
# For Prometheus alone, so that applications do not see the admin port beside the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  {{- include "mastergate.metadata" (dict "root" . "component" "admin") | nindent 2 }}
spec:
  clusterIP: None
  # What is not ready is worth watching too.
  publishNotReadyAddresses: true
  selector:
    {{- include "mastergate.selector" $main | nindent 4 }}
  ports:
    - {name: admin, port: 9379, targetPort: admin}
{{- if .Values.autoscaling.enabled }}
---
apiVersion: {{ ternary "autoscaling/v2" "autoscaling/v2beta2" (semverCompare ">=1.23-0" .Capabilities.KubeVersion.Version) }}
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name | quote }}
  {{- include "mastergate.metadata" $main | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name | quote }}}
  minReplicas: {{ .Values.autoscaling.minReplicas }}
  maxReplicas: {{ .Values.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: AverageValue, averageValue: {{ .Values.autoscaling.cpu | quote }}}
  behavior:
    # Each end of a pod moves connections.
    scaleDown:
      stabilizationWindowSeconds: 600
      policies:
        - {type: Pods, value: 1, periodSeconds: 120}
{{- end }}
{{- if .Values.ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name | quote }}
  {{- $tls := ternary (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") dict (ne (include "mastergate.tlsSecret" .) "") }}
  {{- include "mastergate.metadata" (merge (dict "annotations" (merge (dict) .Values.ingress.annotations $tls)) $main) | nindent 2 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - secretName: {{ . | quote }}
      hosts:
        {{- toYaml $.Values.ingress.hosts | nindent 8 }}
  {{- end }}
  rules:
    {{- range .Values.ingress.hosts }}
    - host: {{ . | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $name | quote }}, port: {name: http}}
    {{- end }}
{{- end }}
{{- if (.Values.httpRoute).enabled }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name | quote }}
  {{- include "mastergate.metadata" $main | nindent 2 }}
spec:
  parentRefs:
    {{- toYaml .Values.httpRoute.parentRefs | nindent 4 }}
  {{- with .Values.httpRoute.hosts }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - backendRefs:
        - {name: {{ $name | quote }}, port: {{ .Values.service.ports.http }}}
      # Streams of events and commands that block last long.
      timeouts: {request: 0s}
{{- if include "mastergate.tlsSecret" . }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: {{ $name | quote }}
  {{- include "mastergate.metadata" $main | nindent 2 }}
spec:
  targetRefs:
    - {group: "", kind: Service, name: {{ $name | quote }}, sectionName: http}
  validation:
    hostname: {{ $name | quote }}
    caCertificateRefs:
      - {group: "", kind: ConfigMap, name: {{ .Values.httpRoute.caConfigMap | quote }}}
{{- end }}
{{- end }}
