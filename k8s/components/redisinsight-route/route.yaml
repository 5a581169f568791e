apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: redisinsight
  labels: {app.kubernetes.io/name: redisinsight}
spec:
  # Your Gateway, and its listener with TLS: passwords must not cross the network without.
  parentRefs:
    - {name: gateway, namespace: gateway, sectionName: https}
  hostnames: [redisinsight.example.internal]
  rules:
    - backendRefs:
        - {name: redisinsight, port: 8080}
      # Its WebSockets stay open.
      timeouts: {request: 0s}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redisinsight-route
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: redisinsight}
  policyTypes: [Ingress]
  ingress:
    - from:
        # Where the pods of your Gateway run. Some controllers put them into a namespace of their own.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: gateway}
      ports:
        - {port: 8080}
