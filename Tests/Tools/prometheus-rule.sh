#!/bin/sh
# Prints k8s/monitoring/alerts.yaml, because Kustomize cannot put a plain file into an object.
set -eu
cat <<'END'
# Written from rules.yaml by Tests/Tools/prometheus-rule.sh; change that file, not this.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mastergate
spec:
END
sed -e '/^ *#/d' -e 's/^/  /' "$(dirname "$0")/../../k8s/monitoring/rules.yaml"
