{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* This file has the names, labels and addresses, and the escapes for users' text. */}}

{{- /* Under an alias, .Chart.Name is the alias. The limit leaves room for the suffixes of Jobs and Services. */}}
{{- define "topicfs.name" -}}
{{- $chart := .Chart.Name | lower | replace "_" "-" }}
{{- $name := printf "%s-%s" .Release.Name $chart }}
{{- if hasSuffix (print "-" $chart) (print "-" .Release.Name) }}{{ $name = .Release.Name }}{{ end }}
{{- $name = .Values.fullnameOverride | default $name }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,45}[a-z0-9])?$" $name) }}
{{- fail (printf "set fullnameOverride: the name %s must begin with a letter, and have at most 47 letters, digits and hyphens" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "topicfs.host" -}}
{{ include "topicfs.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "topicfs.domain" -}}
{{ include "topicfs.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "topicfs.hostPath" -}}
{{ .Values.files.hostPath | default (printf "/run/topicfs/%s/%s" .Release.Namespace (include "topicfs.name" .)) }}
{{- end }}

{{- /* It takes (list ROOT COMPONENT). The label topicfs/cluster tells two aliases of one release apart. */}}
{{- define "topicfs.labels" -}}
{{- $root := first . }}
{{- dict "app.kubernetes.io/name" "topicfs" "app.kubernetes.io/component" (last .) "topicfs/cluster" (include "topicfs.name" $root) | toJson }}
{{- end }}

{{- /* It takes (list ROOT COMPONENT). */}}
{{- define "topicfs.podLabels" -}}
{{- $root := first . }}
{{- merge (include "topicfs.labels" . | fromJson) (dict "app.kubernetes.io/instance" $root.Release.Name) ($root.Values.podLabels | default dict) | toJson }}
{{- end }}

{{- /* It takes (list ROOT SUFFIX). */}}
{{- define "topicfs.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "topicfs.name" $root) (last .) | quote }}
namespace: {{ quote $root.Release.Namespace }}
labels:
  app.kubernetes.io/name: topicfs
  app.kubernetes.io/instance: {{ quote $root.Release.Name }}
  app.kubernetes.io/managed-by: {{ quote $root.Release.Service }}
  topicfs/cluster: {{ include "topicfs.name" $root | quote }}
{{- end }}

{{- define "topicfs.protocol" -}}
{{ if .Values.logins.existingSecret }}SASL_{{ end }}{{ if .Values.tls.existingSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "topicfs.externalProtocol" -}}
{{ if .Values.logins.existingSecret }}SASL_{{ end }}{{ if or .Values.tls.existingSecret .Values.external.tlsSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "topicfs.registryUrl" -}}
{{ if .Values.registry.enabled }}http{{ if .Values.tls.existingSecret }}s{{ end }}://{{ include "topicfs.host" . }}:8081{{ end }}
{{- end }}

{{- /* This is not empty if the nodes ask Kubernetes for the addresses of their load balancers. */}}
{{- define "topicfs.findsBalancer" -}}
{{ if and (eq .Values.external.type "LoadBalancer") (not .Values.external.host) }}true{{ end }}
{{- end }}

{{- /* Helm reads numbers as floats. It would print 6.048e+08, and it has rounded those beyond 2^53. It takes (list NAME VALUE). */}}
{{- define "topicfs.text" -}}
{{- $value := last . }}
{{- if and (kindIs "float64" $value) (ge $value 9007199254740992.0) }}
{{- fail (printf "%s: put this large number in quotes, because Helm rounds it" (first .)) }}
{{- end }}
{{- if kindIs "string" $value }}{{ $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}

{{- /* Kubernetes expands $(NAME) in commands, arguments and variables, unless the dollar sign is doubled. */}}
{{- define "topicfs.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}
