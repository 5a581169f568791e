apiVersion: v1
kind: Service
metadata:
  name: redisinsight
spec:
  ports:
    - {name: login, port: 8080, targetPort: login}
