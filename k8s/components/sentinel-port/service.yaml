apiVersion: v1
kind: Service
metadata:
  name: mastergate-sentinel
  labels: {app.kubernetes.io/name: mastergate}
spec:
  # LoadBalancer for clients from outside.
  type: ClusterIP
  selector: {app.kubernetes.io/name: mastergate}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
# Anybody may ask: the answer is only an address.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mastergate-sentinel
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mastergate}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: 26379}
