# Everybody knows the password of the demonstration, so its Ingress admits private networks alone.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mastergate
spec:
  template:
    spec:
      containers:
        - name: mastergate
          env:
            - {name: MASTERGATE_HTTP_TRUSTED_PROXIES, value: "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7"}
            - {name: MASTERGATE_HTTP_FORWARDED_HEADER, value: x-forwarded-for}
            - {name: MASTERGATE_HTTP_FORWARDED_ALLOW, value: "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7"}
