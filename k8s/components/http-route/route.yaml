apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: mastergate
  labels: {app.kubernetes.io/name: mastergate}
spec:
  # Your Gateway, and its listener with TLS: passwords must not cross the network without.
  parentRefs:
    - {name: gateway, namespace: gateway, sectionName: https}
  hostnames: [redis.example.internal]
  rules:
    - backendRefs:
        - {name: mastergate, port: 7379}
      # Streams of events and commands that block last long.
      timeouts: {request: 0s}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mastergate-route
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mastergate}
  policyTypes: [Ingress]
  ingress:
    - from:
        # Where the pods of your Gateway run. Some controllers put them into a namespace of their own.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: gateway}
      ports:
        - {port: 7379}
