# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: topicfs
description: A Kafka-compatible cluster with a schema registry, whose topics are also files
type: application
version: 0.1.0
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming, schema-registry]
