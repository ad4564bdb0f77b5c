# SPDX-License-Identifier: Apache-2.0
# Prometheus for topicfs: prometheus --config.file=examples/monitoring/prometheus.yml
# Name every node of the cluster: each tells of the partitions it leads and the groups it coordinates.
# A node with its default port refuses Prometheus's user until: usermod -aG topicfs-users prometheus
global:
  scrape_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: topicfs
    static_configs:
      - targets: ['127.0.0.1:9644']
