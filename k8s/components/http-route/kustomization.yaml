# The HTTP gateway from outside by the Gateway API, beside the Ingress.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - route.yaml
