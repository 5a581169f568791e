apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: redisinsight
  labels: {app.kubernetes.io/name: redisinsight}
  annotations:
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
spec:
  ingressClassName: nginx
  # Your host, here and below. The login must not cross the network without TLS.
  tls:
    - {hosts: [redisinsight.example.internal], secretName: redisinsight-tls}
  rules:
    - host: redisinsight.example.internal
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: redisinsight, port: {name: login}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redisinsight-ingress
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: redisinsight}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: ingress-nginx}
      ports:
        - {port: 8080}
