{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Clients outside get one Service to begin at, and one for each node. */}}
{{- $name := include "topicfs.name" . }}
{{- $external := .Values.external }}
{{- if ne $external.type "None" }}
{{- range $index, $id := prepend (until (int .Values.nodes) | toStrings) "bootstrap" }}
{{- $selector := include "topicfs.labels" (list $ "node") | fromJson }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "topicfs.metadata" (list $ (eq $index 0 | ternary "-external" (printf "-%s-external" $id))) | nindent 2 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{id}" $id }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- if $index }}
  {{- $_ := set $selector "statefulset.kubernetes.io/pod-name" (printf "%s-%s" $name $id) }}
  # A node may lead partitions before it is ready.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{ toJson $selector }}
  ports:
    - name: kafka
      port: {{ int $external.port }}
      targetPort: external
  {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.nodePort $index }}
  {{- else }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
