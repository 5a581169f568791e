# mastergate-sentinel:26379 answers as a sentinel does, for programs that cannot be given a plain address.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - path: mastergate.yaml
    target: {kind: Deployment, labelSelector: app.kubernetes.io/name=mastergate}
