{{- if .Values.networkPolicy.enabled }}
{{- $name := include "mastergate.name" . }}
{{- $v := .Values }}
{{- range $part := ternary (list "mastergate" "replicas" "redis" "sentinel") (list "mastergate" "replicas") $v.redis.enabled }}
{{- $isProxy := or (eq $part "mastergate") (eq $part "replicas") }}
{{- if or (ne $part "replicas") $v.replicas.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ ternary $name (printf "%s-%s" $name $part) (eq $part "mastergate") | quote }}
  {{- include "mastergate.metadata" (dict "root" $ "component" $part) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "mastergate.selector" (dict "root" $ "component" $part) | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- if $isProxy }}
    # Every pod of this namespace; in others, pods and namespaces with the label mastergate-client=true. The password decides.
    - from:
        - podSelector: {}
        - namespaceSelector: {}
          podSelector:
            matchLabels: {mastergate-client: "true"}
        - namespaceSelector:
            matchLabels: {mastergate-client: "true"}
      ports:
        - {port: 6379}
        - {port: 7379}
        {{- if $v.sentinelPort.enabled }}
        - {port: 26379}
        {{- end }}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $v.networkPolicy.monitoringNamespace | quote }}}
      ports:
        - {port: 9379}
    {{- if ($v.httpRoute).enabled }}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $v.networkPolicy.gatewayNamespace | default "gateway" | quote }}}
      ports:
        - {port: 7379}
    {{- end }}
    {{- if $v.ingress.enabled }}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $v.networkPolicy.ingressNamespace | quote }}}
      ports:
        - {port: 7379}
    {{- end }}
    {{- if and (eq $part "mastergate") (ne $v.service.type "ClusterIP") }}
    - from:
        {{- /* With Cluster they come with the address of a node. */}}
        {{- $everybody := list "0.0.0.0/0" "::/0" }}
        {{- range ternary ($v.service.loadBalancerSourceRanges | default $everybody) $everybody (eq (include "mastergate.traffic" $v.service) "Local") }}
        - ipBlock: {cidr: {{ . | quote }}}
        {{- end }}
      ports:
        - {port: 6379}
        - {port: 7379}
        {{- if $v.sentinelPort.enabled }}
        - {port: 26379}
        {{- end }}
    {{- end }}
    {{- with $v.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- else }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "mastergate.copy" $ | nindent 14 }}
      ports:
        - {port: {{ ternary 6379 26379 (eq $part "redis") }}}
    {{- if and (eq $part "redis") $v.redis.exporter.enabled }}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ $v.networkPolicy.monitoringNamespace | quote }}}
      ports:
        - {port: 9121}
    {{- end }}
    {{- end }}
  egress:
    {{- if not $v.redis.enabled }}
    # Where Redis is, the settings say.
    - {}
    {{- else }}
    - to:
        - podSelector:
            matchLabels:
              {{- include "mastergate.copy" $ | nindent 14 }}
      ports:
        - {port: 6379}
        - {port: 26379}
    # The cluster's DNS, wherever it is: in pods, on the node (NodeLocal DNSCache), or behind the address of a service.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchExpressions:
              - {key: k8s-app, operator: In, values: [kube-dns, node-local-dns, coredns]}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: openshift-dns}
        {{- range list "169.254.0.0/16" "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "100.64.0.0/10" "34.118.224.0/20" "fc00::/7" "fe80::/10" }}
        - ipBlock: {cidr: {{ . | quote }}}
        {{- end }}
      ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
        - {protocol: UDP, port: 5353}
        - {protocol: TCP, port: 5353}
    {{- if $isProxy }}
    {{- with $v.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
