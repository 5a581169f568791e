{{- $name := printf "%s-passwords" (include "mastergate.name" .) }}
{{- $present := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- $data := dict }}
{{- range $key, $given := .Values.passwords }}
{{- if $given.value }}{{ $_ := set $data $key (trim $given.value | b64enc) }}
{{- else if and $.Values.redis.enabled (not $given.secret) }}
{{- /* Made up once. `helm template` and Argo CD cannot see the present one: give them the passwords. */}}
{{- $_ := set $data $key (index $present $key | default (randAlphaNum 32 | b64enc)) }}
{{- end }}
{{- end }}
{{- if $data }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  {{- /* The volumes outlast the release, so the passwords do too: a later installation finds them. */}}
  {{- $annotations := ternary (dict "helm.sh/resource-policy" "keep") (dict) .Values.redis.enabled }}
  {{- include "mastergate.metadata" (dict "root" . "component" "mastergate" "annotations" $annotations) | nindent 2 }}
type: Opaque
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- if .Values.tls.issuer }}
{{- $full := include "mastergate.name" . }}
{{- $names := list (printf "%s-redis" $full) (printf "%s-sentinel" $full) "localhost" }}
{{- range $service := list $full (printf "%s-replicas" $full) }}
{{- $names = concat $names (list $service (printf "%s.%s" $service $.Release.Namespace) (printf "%s.%s.svc" $service $.Release.Namespace)
      (printf "%s.%s.svc.%s" $service $.Release.Namespace $.Values.clusterDomain)) }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $full | quote }}
  {{- include "mastergate.metadata" (dict "root" . "component" "mastergate") | nindent 2 }}
spec:
  secretName: {{ include "mastergate.tlsSecret" . | quote }}
  dnsNames:
    {{- concat $names .Values.tls.names | toYaml | nindent 4 }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef:
    {{- toYaml .Values.tls.issuer | nindent 4 }}
{{- end }}
