{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* This file has the parts that the pods of the nodes, the Jobs and the DaemonSet share. */}}

{{- define "topicfs.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with concat (.Values.image.pullSecrets | default list) ((.Values.global).imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "topicfs.restrictedPod" -}}
{{ include "topicfs.pod" . }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- /* global.imageRegistry replaces the registry that the repository names. */}}
{{- define "topicfs.image" -}}
{{- $repository := .Values.image.repository }}
{{- with (.Values.global).imageRegistry }}
{{- $repository = printf "%s/%s" . (regexReplaceAll "^(localhost|[^/]*[.:][^/]*)/" $repository "") }}
{{- end }}
{{- $repository }}{{ with .Values.image.digest }}@{{ . }}{{ else }}:{{ include "topicfs.text" (list "image.tag" .Values.image.tag) }}{{ end }}
{{- end }}

{{- /* It takes (list ROOT SCRIPT). The script is a part of the pod, because a hook runs before any ConfigMap exists. */}}
{{- define "topicfs.runs" -}}
{{- $root := first . -}}
image: {{ include "topicfs.image" $root | quote }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
command:
  - bash
  - -c
  - |
    {{- $text := print ($root.Files.Get "scripts/clients.sh") ($root.Files.Get (print "scripts/" (last .))) }}
    {{- /* Comments are left out, so that a changed comment restarts no node. */}}
    {{- regexReplaceAll "(?m)^ *(#.*)?\n" $text "" | replace "$" "$$" | trim | nindent 4 }}
  - {{ last . }}
{{- end }}

{{- define "topicfs.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "topicfs.jobResources" -}}
resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {cpu: "1", memory: 256Mi}
{{- end }}

{{- /* write_client_file reads these variables. It takes (list ROOT HOST USER), where HOST may be a list. */}}
{{- define "topicfs.clientEnv" -}}
- {name: TOPICFS_CLIENT_CONFIG, value: /tmp/client.properties}
- {name: BOOTSTRAP, value: "{{ index . 1 | join ":9092," }}:9092"}
- {name: PROTOCOL, value: {{ include "topicfs.protocol" (first .) }}}
- {name: LOGIN, value: {{ last . | default "" | quote }}}
{{- end }}

{{- define "topicfs.clientMounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if .Values.logins.existingSecret }}
- {name: logins, mountPath: /etc/topicfs-logins, readOnly: true}
{{- end }}
{{- if .Values.tls.existingSecret }}
- {name: tls, mountPath: /etc/topicfs-tls, readOnly: true}
{{- end }}
{{- end }}

{{- /*
A client gets one password and no private key. The Secrets are optional, because a parent chart makes its own only
after the hook. It takes (list ROOT USER).
*/}}
{{- define "topicfs.clientVolumes" -}}
{{- $user := last . | quote -}}
- {name: tmp, emptyDir: {medium: Memory}}
{{- with (first .).Values.logins.existingSecret }}
- name: logins
  secret: {secretName: {{ quote . }}, optional: true, items: [{key: {{ $user }}, path: {{ $user }}}]}
{{- end }}
{{- with (first .).Values.tls.existingSecret }}
- name: tls
  secret: {secretName: {{ quote . }}, optional: true, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- end }}

{{- /* Only a container that calls Kubernetes mounts this volume. */}}
{{- define "topicfs.accountVolume" -}}
- name: account
  projected:
    sources:
      - serviceAccountToken: {path: token, expirationSeconds: 600}
      - configMap: {name: kube-root-ca.crt}
{{- end }}

{{- /* This binds the Role to the ServiceAccount of the same name. It takes (list ROOT SUFFIX). */}}
{{- define "topicfs.binding" -}}
{{- $name := print (include "topicfs.name" (first .)) (last .) | quote -}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote (first .).Release.Namespace }}}
{{- end }}
