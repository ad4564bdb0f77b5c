{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- $nodes := include "topicfs.labels" (list . "node") }}
# This Service gives each pod its name. The pods need these names before they are ready, to find each other.
apiVersion: v1
kind: Service
metadata:
  {{- include "topicfs.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $nodes }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
    - {name: http, port: 9644, targetPort: http}
---
# Clients begin at this Service. It leads to ready pods only.
apiVersion: v1
kind: Service
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{ $nodes }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: http, port: 9644, targetPort: http}
    {{- if (.Values.clientCertificates).enabled }}
    - {name: mtls, port: 9095, targetPort: mtls}
    {{- end }}
    {{- if .Values.registry.enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}
    {{- if (.Values.web).enabled }}
    - {name: web, port: 8082, targetPort: web}
    {{- end }}
