apiVersion: v2
name: oxkeeper
description: A server for the clients of Apache ZooKeeper, which needs no operator
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.25.0-0"
