{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* This policy limits who reaches the nodes. It leaves their own connections alone, which go to buckets and mirrors too. */}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $ports := dict "clients" (list 9092) "monitoring" (list 9644) }}
{{- if (.Values.clientCertificates).enabled }}{{ $_ := set $ports "clients" (append $ports.clients 9095) }}{{ end }}
{{- if .Values.registry.enabled }}{{ $_ := set $ports "clients" (append $ports.clients 8081) }}{{ end }}
{{- if (.Values.web).enabled }}{{ $_ := set $ports "clients" (append $ports.clients 8082) }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "topicfs.labels" (list . "node") }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {topicfs/cluster: {{ include "topicfs.name" . | quote }}}
    {{- range $key, $numbers := $ports }}
    {{- /* To Kubernetes an empty list means everybody, so it gets no rule. A missing one has the default. */}}
    {{- with hasKey $policy $key | ternary (get $policy $key) (list (dict "podSelector" dict)) }}
    - from: {{ toJson . }}
      ports:
        {{- range $numbers }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- end }}
    {{- end }}
    {{- if ne .Values.external.type "None" }}
    # Kubernetes hides the addresses of clients outside. external.loadBalancerSourceRanges limits them.
    - ports:
        - {port: 9094, protocol: TCP}
    {{- end }}
{{- end }}
