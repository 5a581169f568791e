# For ../http-route together with ../tls: the Gateway speaks TLS to Mastergate. Needs Gateway API 1.4, and the ConfigMap redis-ca (k8s/README.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
