apiVersion: v2
name: genomdb
description: GenomDB as one node, or with values-ha.yaml as a replicated cluster
version: 0.1.1
appVersion: 0.1.1
kubeVersion: ">=1.27.0-0"
