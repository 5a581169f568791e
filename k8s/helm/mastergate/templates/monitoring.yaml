{{- $name := include "mastergate.name" . }}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name | quote }}
  {{- include "mastergate.metadata" (dict "root" . "component" "mastergate" "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "mastergate.selector" (dict "root" . "component" "admin") | nindent 6 }}
  endpoints:
    - {port: admin, path: /metrics, interval: {{ .Values.serviceMonitor.interval | quote }}}
{{- if and .Values.redis.enabled .Values.redis.exporter.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-redis
  {{- include "mastergate.metadata" (dict "root" . "component" "redis" "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "mastergate.selector" (dict "root" . "component" "redis") | nindent 6 }}
  podMetricsEndpoints:
    - {port: metrics, interval: {{ .Values.serviceMonitor.interval | quote }}}
{{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  {{- include "mastergate.metadata" (dict "root" . "component" "mastergate" "labels" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  groups:
    {{- (.Files.Get "files/alerts.yaml" | fromYaml).spec.groups | toYaml | nindent 4 }}
    {{- if and .Values.redis.enabled .Values.redis.exporter.enabled }}
    {{- (.Files.Get "files/redis-exporter/alerts.yaml" | fromYaml).spec.groups | toYaml | nindent 4 }}
    {{- end }}
{{- end }}
{{- if .Values.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  {{- include "mastergate.metadata" (dict "root" . "component" "mastergate" "labels" (dict "grafana_dashboard" "1")) | nindent 2 }}
data:
  {{ $name }}.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
  {{- if and .Values.redis.enabled .Values.redis.exporter.enabled }}
  {{ $name }}-redis.json: |
    {{- .Files.Get "files/redis-exporter/dashboard.json" | nindent 4 }}
  {{- end }}
{{- end }}
