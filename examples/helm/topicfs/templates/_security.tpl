{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /*
This file says which logins and certificates the values ask for. An empty text is false.
With --reuse-values the keys that an older chart lacked are missing, so their parents stand in parentheses.
*/}}

{{- define "topicfs.hasLogins" -}}
{{ if or .Values.logins.enabled .Values.logins.existingSecret }}true{{ end }}
{{- end }}

{{- /* The tokens of service accounts must be for this audience. */}}
{{- define "topicfs.audience" -}}
{{ if (.Values.logins.serviceAccounts).enabled }}{{ .Values.logins.serviceAccounts.audience | default (print (include "topicfs.name" .) "." .Release.Namespace) }}{{ end }}
{{- end }}

{{- define "topicfs.tlsSecret" -}}
{{ if (.Values.tls.certManager).enabled }}{{ include "topicfs.name" . }}-certificate{{ else }}{{ .Values.tls.existingSecret | default "" }}{{ end }}
{{- end }}

{{- /* A Secret's name allows fewer characters than a user's. It takes (list ROOT USER). */}}
{{- define "topicfs.userSecret" -}}
{{ include "topicfs.name" (first .) }}-user-{{ regexReplaceAll "[^a-z0-9]+" (last . | lower) "-" | trimSuffix "-" }}
{{- end }}

{{- /* This is JSON that maps each user outside logins.existingSecret to {secret, key, generated}. */}}
{{- define "topicfs.users" -}}
{{- $users := dict }}
{{- $listed := .Values.users | default list }}
{{- if and .Values.logins.enabled (not .Values.logins.existingSecret) }}
  {{- $listed = prepend $listed (dict "name" .Values.logins.admin) }}
{{- end }}
{{- range $listed }}
  {{- $secret := .existingSecret | default (include "topicfs.userSecret" (list $ .name)) }}
  {{- $_ := set $users .name (dict "secret" $secret "key" (.key | default "password") "generated" (not .existingSecret)) }}
{{- end }}
{{- toJson $users }}
{{- end }}

{{- /* This is JSON with the secret and the key of a user's password. It takes (list ROOT USER). */}}
{{- define "topicfs.password" -}}
{{ get (include "topicfs.users" (first .) | fromJson) (last .) | default (dict "secret" (first .).Values.logins.existingSecret "key" (last .)) | toJson }}
{{- end }}

{{- /* These are the words USER=SECRET of the passwords that scripts/prepare.sh makes. */}}
{{- define "topicfs.generatedPasswords" -}}
{{ range $user, $_ := include "topicfs.users" . | fromJson }}{{ if .generated }}{{ $user }}={{ .secret }} {{ end }}{{ end }}
{{- end }}

{{- define "topicfs.protocol" -}}
{{ if include "topicfs.hasLogins" . }}SASL_{{ end }}{{ if include "topicfs.tlsSecret" . }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "topicfs.externalProtocol" -}}
{{- if and (include "topicfs.hasLogins" .) (not (.Values.clientCertificates).external) }}SASL_{{ end }}
{{- if or (include "topicfs.tlsSecret" .) .Values.external.tlsSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}
