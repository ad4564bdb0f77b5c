{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* These checks concern several values at once, where a schema's message would not say what to do. */}}
{{- with .Values.external }}
  {{- if and (ne .type "None") (not $.Values.logins.existingSecret) (not .allowAnonymous) }}
    {{- fail "external.type would let everybody in: set logins.existingSecret, or external.allowAnonymous=true" }}
  {{- end }}
  {{- if and (eq .type "LoadBalancer") .host (gt (int $.Values.nodes) 1) (not (contains "{id}" .host)) }}
    {{- fail "external.host needs {id}, because each node has its own load balancer" }}
  {{- end }}
  {{- if and (eq .type "NodePort") (gt (add .nodePort $.Values.nodes) 65535) }}
    {{- fail "external.nodePort leaves no port for each node" }}
  {{- end }}
  {{- if and (eq .type "None") .tlsSecret }}
    {{- fail "external.tlsSecret needs external.type" }}
  {{- end }}
  {{- if and (eq .type "NodePort") .loadBalancerSourceRanges }}
    {{- fail "external.loadBalancerSourceRanges does not protect node ports" }}
  {{- end }}
{{- end }}

{{- with .Values.backup }}
  {{- if and .url .existingClaim }}
    {{- fail "set only one of backup.url and backup.existingClaim" }}
  {{- end }}
  {{- if and (not .url) (or .region .endpoint .existingSecret) }}
    {{- fail "backup.url is missing: the other values for S3 make no backup without it" }}
  {{- end }}
{{- end }}

{{- if and .Values.files.enabled .Values.logins.existingSecret (not .Values.files.user) }}
  {{- fail "files.user must name the user of logins.existingSecret whose rights the applications get" }}
{{- end }}

{{- $seen := dict }}
{{- range $index, $topic := .Values.topics }}
  {{- if hasKey $seen .name }}{{ fail (printf "topics[%d].name: %s is listed twice" $index .name) }}{{ end }}
  {{- $_ := set $seen .name true }}
  {{- if gt (int .replicationFactor) (int $.Values.nodes) }}
    {{- fail (printf "topics[%d].replicationFactor is higher than nodes" $index) }}
  {{- end }}
{{- end }}
