{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.prometheus.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- $labels := dict "labels" (.Values.prometheus.podMonitorLabels | default dict) }}
  {{- mergeOverwrite (include "topicfs.metadata" (list . "") | fromYaml) $labels | toYaml | nindent 2 }}
spec:
  # The alerts in examples/monitoring expect job="topicfs".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ include "topicfs.labels" (list . "node") }}
  podMetricsEndpoints:
    - {port: http, path: /metrics}
{{- end }}
