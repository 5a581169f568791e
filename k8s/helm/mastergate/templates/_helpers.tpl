{{/* With the longest addition, -sentinel, and the hash of a StatefulSet it has to fit into a label of 63 letters. */}}
{{- define "mastergate.name" -}}
{{- $name := .Release.Name }}
{{- if .Values.fullnameOverride }}{{ $name = .Values.fullnameOverride }}{{ else if not (contains "mastergate" $name) }}{{ $name = printf "%s-mastergate" $name }}{{ end }}
{{- $name | trunc 43 | trimSuffix "-" }}
{{- end }}

{{/* A text as the value of a label. One that has to be changed for that gets a hash, so that different texts stay different. */}}
{{- define "mastergate.label" -}}
{{- if regexMatch "^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$" . }}{{ . }}
{{- else }}{{ printf "%s-%s" (regexReplaceAll "[^A-Za-z0-9._-]" . "_" | trunc 54) (sha256sum . | trunc 8) | trimAll "._-" }}
{{- end }}
{{- end }}

{{/* The labels of all pods of this copy of the chart. In a parent chart, .Chart.Name is the alias. */}}
{{- define "mastergate.copy" -}}
app.kubernetes.io/name: {{ include "mastergate.label" .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels by which pods are found. They never change. */}}
{{- define "mastergate.selector" -}}
{{ include "mastergate.copy" .root }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- define "mastergate.metadata" -}}
labels:
  {{- include "mastergate.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  helm.sh/chart: {{ include "mastergate.label" (printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_") | quote }}
  {{- with merge (dict) (.labels | default dict) .root.Values.labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with merge (dict) (.annotations | default dict) .root.Values.annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What all pods have in common. values: where they are to run. */}}
{{- define "mastergate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .root.Values.serviceAccountName }}
serviceAccountName: {{ . | quote }}
{{- end }}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- if not .root.Values.openshift }}
  runAsUser: {{ .user }}
  runAsGroup: {{ .user }}
  fsGroup: {{ .user }}
  fsGroupChangePolicy: OnRootMismatch
  {{- end }}
  seccompProfile: {type: RuntimeDefault}
{{- with .values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
topologySpreadConstraints:
  {{- if .values.topologySpreadConstraints }}
  {{- toYaml .values.topologySpreadConstraints | nindent 2 }}
  {{- else }}
  {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ $key }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "mastergate.selector" $ | nindent 8 }}
  {{- end }}
  {{- end }}
{{- end }}

{{- define "mastergate.container" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* Where each password is: NAME: {secret, key}. */}}
{{- define "mastergate.passwords" -}}
{{- $found := dict }}
{{- range $name := list "redis" "sentinel" "clients" }}
{{- $given := index $.Values.passwords $name }}
{{- if $given.secret }}
{{- $_ := set $found $name (dict "secret" $given.secret "key" ($given.key | default $name)) }}
{{- else if or $given.value $.Values.redis.enabled }}
{{- $_ := set $found $name (dict "secret" (printf "%s-passwords" (include "mastergate.name" $)) "key" $name) }}
{{- end }}
{{- end }}
{{- if and $found.redis (not $found.clients) }}{{ $_ := set $found "clients" $found.redis }}{{ end }}
{{- toYaml $found }}
{{- end }}

{{- define "mastergate.tlsSecret" -}}
{{- if .Values.tls.secret }}{{ .Values.tls.secret }}{{ else if .Values.tls.issuer }}{{ include "mastergate.name" . }}-tls{{ end }}
{{- end }}

{{/* A volume with the passwords that are named, and the certificate where there is one. */}}
{{- define "mastergate.secrets" -}}
{{- $passwords := include "mastergate.passwords" .root | fromYaml }}
- name: passwords
  projected:
    defaultMode: 0440
    sources:
      {{- range $name := .names }}
      {{- with index $passwords $name }}
      - secret: {name: {{ .secret | quote }}, items: [{key: {{ .key | quote }}, path: {{ $name | quote }}}]}
      {{- end }}
      {{- end }}
      {{- with include "mastergate.tlsSecret" .root }}
      - secret: {name: {{ . | quote }}}
      {{- end }}
{{- end }}

{{- define "mastergate.private" -}}
["127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
{{- end }}

{{/* Mastergate's configuration file. */}}
{{- define "mastergate.settings" -}}
{{- $name := include "mastergate.name" . }}
{{- $private := include "mastergate.private" . | fromJsonArray }}
{{- $passwords := include "mastergate.passwords" . | fromYaml }}
{{- $folder := "/run/secrets/mastergate" }}
{{- $all := dict "redis" dict "listen" (dict "address" ":6379") "http" (dict "address" ":7379") "client" dict "log" (dict "format" "json") "threads" 2 }}
{{- $_ := set $all "admin" (dict "address" ":9379" "allow" $private "commands_allow" (list "127.0.0.1" "::1") "hide_keys" true) }}
{{- $_ := set $all "drain_timeout" (printf "%ds" (int .Values.drainSeconds)) }}
{{- if .Values.cluster }}{{ $_ := set $all "cluster" .Values.cluster }}
{{- else if .Values.upstream }}{{ $_ := set $all "upstream" .Values.upstream }}
{{- else }}
{{- $addresses := ternary (list (printf "%s-sentinel:26379" $name)) .Values.sentinel.addresses .Values.redis.enabled }}
{{- $_ := set $all "sentinel" (dict "addresses" $addresses "master_names" (list .Values.sentinel.masterName)) }}
{{- if $passwords.sentinel }}{{ $_ := set $all.sentinel "password" (printf "file:%s/sentinel" $folder) }}{{ end }}
{{- end }}
{{- if $passwords.redis }}{{ $_ := set $all.redis "password" (printf "file:%s/redis" $folder) }}{{ end }}
{{- if $passwords.clients }}{{ $_ := set $all.client "passwords" (list (printf "file:%s/clients" $folder)) }}
{{- else }}{{ $_ := set $all.client "allow" $private }}
{{- end }}
{{- if include "mastergate.tlsSecret" . }}
{{- range $front, $port := dict "listen" ":6379" "http" ":7379" }}
{{- $_ := set $all $front (dict "address" "off" "tls_address" $port "tls_cert" (printf "%s/tls.crt" $folder) "tls_key" (printf "%s/tls.key" $folder)) }}
{{- end }}
{{- if .Values.redis.enabled }}
{{- range $part := list "redis" "sentinel" }}
{{- $_ := set (index $all $part) "tls_ca" (printf "%s/ca.crt" $folder) }}
{{- $_ := set (index $all $part) "tls_server_name" (printf "%s-%s" $name $part) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.tls.upstream (not .Values.redis.enabled) }}
{{- range $part := list "redis" "sentinel" }}
{{- if hasKey $all $part }}
{{- $_ := set (index $all $part) "tls" true }}
{{- if include "mastergate.tlsSecret" $ }}{{ $_ := set (index $all $part) "tls_ca" (printf "%s/ca.crt" $folder) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- mergeOverwrite $all (deepCopy .Values.settings) | toYaml }}
{{- end }}

{{- define "mastergate.traffic" -}}
{{- .externalTrafficPolicy | default (ternary "Local" "Cluster" (eq .type "LoadBalancer")) }}
{{- end }}

{{/* The pods of a StatefulSet by their names. */}}
{{- define "mastergate.pods" -}}
{{- range $i := until (int .count) }}{{ if $i }} {{ end }}{{ $.name }}-{{ $i }}.{{ $.name }}{{ end }}
{{- end }}

{{/*
Copies of the chart in one release may share neither a name nor their labels. A chart cannot see the values of another, but all get the
same .Release, so each notes there what it has taken.
*/}}
{{- define "mastergate.checkCopies" -}}
{{- $name := include "mastergate.name" . }}
{{- $own := dir .Template.BasePath }}
{{- if not (hasKey .Release "mastergateCopies") }}{{ $_ := set .Release "mastergateCopies" (dict "names" dict "labels" dict) }}{{ end }}
{{- $taken := .Release.mastergateCopies }}
{{- $other := get $taken.labels .Chart.Name | default $own }}
{{- if ne $other $own }}{{ fail (printf "%s and %s would select each other's pods: give each an alias of its own" $other $own) }}{{ end }}
{{- $_ := set $taken.labels .Chart.Name $own }}
{{- /* The endings of objects of a kind that also has one without an ending. */}}
{{- $v := .Values }}
{{- range $ending, $exists := dict "" true "-admin" true "-replicas" $v.replicas.enabled "-redis" $v.redis.enabled "-sentinel" $v.redis.enabled "-backup" $v.backup.enabled }}
{{- if $exists }}
{{- $object := print $name $ending }}
{{- $other := get $taken.names $object | default $own }}
{{- if ne $other $own }}{{ fail (printf "%s and %s would share the name %s: give one of them another fullnameOverride" $other $own $object) }}{{ end }}
{{- $_ := set $taken.names $object $own }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Up to 0.9.0 the selectors had no alias. Kubernetes cannot change that of a workload, and Helm would find that out only after it had changed
those of the Services, which would then lead nowhere.
*/}}
{{- define "mastergate.checkSelectors" -}}
{{- if ne .Chart.Name "mastergate" }}
{{- $name := include "mastergate.name" . }}
{{- $former := list }}
{{- range $ending, $kind := dict "" "Deployment" "-replicas" "Deployment" "-redis" "StatefulSet" "-sentinel" "StatefulSet" }}
{{- $labels := dig "spec" "selector" "matchLabels" dict (lookup "apps/v1" $kind $.Release.Namespace (print $name $ending)) }}
{{- if and (eq (get $labels "app.kubernetes.io/name") "mastergate") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
{{- /* An object of that name may belong to a copy without an alias. */}}
{{- if eq (get $labels "app.kubernetes.io/component") (trimPrefix "-" $ending | default "mastergate") }}
{{- $former = append $former (printf "%s/%s%s" (lower $kind) $name $ending) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $former }}
{{- fail (printf "the alias %s is now part of the selectors, which Kubernetes cannot change. Delete the workloads, and upgrade again; the claims and passwords stay, and clients are not served in between: kubectl -n %s delete %s" .Chart.Name .Release.Namespace (join " " $former)) }}
{{- end }}
{{- end }}
{{- end }}

{{/* What contradicts itself is refused here, before anything changes in the cluster. */}}
{{- define "mastergate.check" -}}
{{- include "mastergate.checkCopies" . }}
{{- include "mastergate.checkSelectors" . }}
{{- $v := .Values }}
{{- $places := 0 }}
{{- range list $v.sentinel.addresses $v.cluster $v.upstream $v.redis.enabled }}{{ if . }}{{ $places = add1 $places }}{{ end }}{{ end }}
{{- if ne (int $places) 1 }}
{{- fail (printf "say where Redis is, by one of sentinel.addresses, cluster, upstream and redis.enabled; %d are given" (int $places)) }}
{{- end }}
{{- range $name, $p := $v.passwords }}
{{- if and $p.value $p.secret }}{{ fail (printf "passwords.%s has both a value and a secret: take one away" $name) }}{{ end }}
{{- /* Up to 0.9.0 they were removed, so keeping them would change the password of an installation. */}}
{{- if ne (trim ($p.value | default "")) (trimAll "\r\n" ($p.value | default "")) }}
{{- fail (printf "passwords.%s.value begins or ends with a blank. Remove it: that keeps the password of an existing installation. If it is part of the password, use passwords.%s.secret" $name $name) }}
{{- end }}
{{- if and $v.redis.enabled $p.value (ne $name "clients") (not (regexMatch "^[A-Za-z0-9._~@%^+=:,/-]+$" (trim $p.value))) }}
{{- fail (printf "passwords.%s: with redis.enabled it may hold letters, digits and . _ ~ @ %% ^ + = : , / - alone" $name) }}
{{- end }}
{{- end }}
{{- if and $v.redis.enabled (eq (mod (int $v.redis.sentinels) 2) 0) }}{{ fail "redis.sentinels must be odd: half of them are no majority" }}{{ end }}
{{- if and $v.backup.enabled (or $v.cluster (not (include "mastergate.passwords" . | fromYaml).clients)) }}{{ fail "backup.enabled needs a password (passwords.clients), and cannot copy a Redis Cluster" }}{{ end }}
{{- if hasKey $v.settings "drain_timeout" }}{{ fail "settings.drain_timeout: use drainSeconds, which gives the pod the time for it too" }}{{ end }}
{{- if and $v.tls.secret $v.tls.issuer }}{{ fail "tls has both a secret and an issuer: take one away" }}{{ end }}
{{- if and $v.tls.issuer (not $v.tls.issuer.name) }}{{ fail "tls.issuer needs a name" }}{{ end }}
{{- if and (eq $v.service.type "ClusterIP") (or $v.service.nodePorts.redis $v.service.nodePorts.http) }}{{ fail "service.nodePorts needs the service.type NodePort or LoadBalancer" }}{{ end }}
{{- if and (ne $v.service.type "LoadBalancer") $v.service.loadBalancerSourceRanges }}{{ fail "service.loadBalancerSourceRanges needs the service.type LoadBalancer" }}{{ end }}
{{- if and $v.ingress.enabled (not $v.ingress.hosts) }}{{ fail "ingress.enabled needs ingress.hosts" }}{{ end }}
{{- if ($v.httpRoute).enabled }}
{{- if not $v.httpRoute.parentRefs }}{{ fail "httpRoute.enabled needs httpRoute.parentRefs" }}{{ end }}
{{- if and (include "mastergate.tlsSecret" .) (not $v.httpRoute.caConfigMap) }}{{ fail "with tls, the Gateway needs the CA: set httpRoute.caConfigMap" }}{{ end }}
{{- end }}
{{- if and (or $v.ingress.enabled ($v.httpRoute).enabled (ne $v.service.type "ClusterIP")) (not (include "mastergate.passwords" . | fromYaml).clients) }}
{{- fail "what can be reached from outside needs a password: passwords.clients" }}
{{- end }}
{{- if and $v.autoscaling.enabled (gt (int $v.autoscaling.minReplicas) (int $v.autoscaling.maxReplicas)) }}{{ fail "autoscaling.minReplicas is more than autoscaling.maxReplicas" }}{{ end }}
{{- end }}
