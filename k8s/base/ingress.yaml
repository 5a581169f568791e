# The HTTP gateway from outside. It asks for the clients' password (HTTP Basic); the overlays add an allowlist, and production adds TLS.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: mastergate
  labels: {app.kubernetes.io/name: mastergate}
spec:
  rules:
    - host: redis.example.internal
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: mastergate, port: {name: http}}
