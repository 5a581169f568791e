apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: mastergate
  labels: {app.kubernetes.io/name: mastergate}
spec:
  targetRefs:
    - {group: "", kind: Service, name: mastergate, sectionName: http}
  validation:
    hostname: mastergate
    caCertificateRefs:
      - {group: "", kind: ConfigMap, name: redis-ca}
