{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* These checks concern several values at once, where a schema's message would not say what to do. */}}
{{- $logins := include "topicfs.hasLogins" . }}
{{- $users := include "topicfs.users" . | fromJson }}
{{- with .Values.external }}
  {{- if and (ne .type "None") (not $logins) (not .allowAnonymous) }}
    {{- fail "external.type would let everybody in: set logins.enabled=true, or external.allowAnonymous=true" }}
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

{{- /* `helm upgrade --set` forgets all earlier values. accessRules is false only if somebody has chosen that. */}}
{{- if not .Values.logins.allowRemoval }}
  {{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "topicfs.name" .) | dig "data" "server.properties" "" }}
  {{- $remedy := "repeat the earlier values (helm get values), or set logins.allowRemoval=true" }}
  {{- if and (contains "CLIENTS:SASL_" $installed) (not $logins) }}
    {{- fail (print "these values would turn the logins off and let everybody in: " $remedy) }}
  {{- end }}
  {{- $rules := `(?m)^authorizer\.class\.name=.` }}
  {{- if and (regexMatch $rules $installed) .Values.logins.accessRules (not (include "topicfs.settings" . | regexMatch $rules)) }}
    {{- fail (print "these values would turn the access rules off: " $remedy) }}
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

{{- if and (.Values.web).enabled (not (and $logins (include "topicfs.tlsSecret" .))) }}
  {{- fail "web.enabled needs logins.enabled=true, and tls.existingSecret or tls.certManager.enabled" }}
{{- end }}

{{- if and .Values.files.enabled $logins }}
  {{- if not (and .Values.files.user (or .Values.logins.existingSecret (hasKey $users .Values.files.user))) }}
    {{- fail "files.user must name one of the users: the applications get its rights" }}
  {{- end }}
{{- end }}

{{- with include "topicfs.audience" . }}
  {{- if not (and $logins $.Values.logins.accessRules) }}
    {{- fail "logins.serviceAccounts needs logins.enabled and logins.accessRules, because every pod can get a token" }}
  {{- end }}
  {{- if contains "kubernetes.default" . }}
    {{- fail "logins.serviceAccounts.audience must not be that of Kubernetes' API" }}
  {{- end }}
{{- end }}

{{- $names := dict }}
{{- range $index, $_ := .Values.users }}
  {{- if not $logins }}{{ fail "users need logins.enabled=true" }}{{ end }}
  {{- if hasKey $names .name }}{{ fail (printf "users[%d].name: %s is listed twice" $index .name) }}{{ end }}
  {{- $_ := set $names .name true }}
  {{- if and .key (not .existingSecret) }}{{ fail (printf "users[%d].key needs existingSecret" $index) }}{{ end }}
{{- end }}
{{- $owners := dict }}
{{- range $user, $_ := $users }}
  {{- $place := print .secret "/" .key }}
  {{- if hasKey $owners $place }}
    {{- fail (printf "users: %s and %s would share the password in %s: give one its own existingSecret" (get $owners $place) $user .secret) }}
  {{- end }}
  {{- $_ := set $owners $place $user }}
{{- end }}

{{- $manager := .Values.tls.certManager | default dict }}
{{- if and $manager.enabled .Values.tls.existingSecret }}
  {{- fail "set only one of tls.existingSecret and tls.certManager.enabled" }}
{{- end }}
{{- with .Values.external }}
  {{- if and $manager.enabled (ne .type "None") (not (or .host .tlsSecret $manager.extraNames)) }}
    {{- fail "the certificate would lack the addresses for clients outside: set external.host or tls.certManager.extraNames" }}
  {{- end }}
{{- end }}
{{- with .Values.clientCertificates }}
  {{- if and .enabled (not (and $logins (include "topicfs.tlsSecret" $))) }}
    {{- fail "clientCertificates need TLS, and logins.enabled=true so that port 9092 is not open to everybody" }}
  {{- end }}
  {{- if and (not .enabled) (or .external .users) }}
    {{- fail "clientCertificates.enabled is false, so the other values there have no effect" }}
  {{- end }}
  {{- if and .external (eq $.Values.external.type "None") }}
    {{- fail "clientCertificates.external needs external.type" }}
  {{- end }}
  {{- if and .users (not $manager.enabled) }}
    {{- fail "clientCertificates.users needs tls.certManager.enabled" }}
  {{- end }}
{{- end }}

{{- $seen := dict }}
{{- range $index, $topic := .Values.topics }}
  {{- if hasKey $seen .name }}{{ fail (printf "topics[%d].name: %s is listed twice" $index .name) }}{{ end }}
  {{- $_ := set $seen .name true }}
  {{- if gt (int .replicationFactor) (int $.Values.nodes) }}
    {{- fail (printf "topics[%d].replicationFactor is higher than nodes" $index) }}
  {{- end }}
{{- end }}
