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
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: MASTERGATE_LISTEN_SENTINEL, value: ":26379"}
            # Where clients are sent. For those from outside, the address of the load balancer.
            - {name: MASTERGATE_LISTEN_ANNOUNCE, value: "mastergate.$(POD_NAMESPACE):6379"}
          ports:
            - {name: sentinel, containerPort: 26379}
