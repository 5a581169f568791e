apiVersion: v2
name: mastergate
description: One address that always leads to the current Redis master, over Redis's protocol and HTTP
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.20.0-0"
keywords: [redis, sentinel, proxy, failover]
