# For Kubernetes 1.20 to 1.22, which know some of these kinds by their beta versions only. The fields are the same.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: PodDisruptionBudget}
    patch: "- {op: replace, path: /apiVersion, value: policy/v1beta1}"
  - target: {kind: CronJob}
    patch: "- {op: replace, path: /apiVersion, value: batch/v1beta1}"
  - target: {kind: HorizontalPodAutoscaler}
    patch: "- {op: replace, path: /apiVersion, value: autoscaling/v2beta2}"
