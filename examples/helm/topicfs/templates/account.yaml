{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* These are the rights of scripts/addresses.sh. The node's own container has them only with logins.serviceAccounts. */}}
{{- $name := include "topicfs.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    resourceNames:
      {{- range until (int .Values.nodes) }}
      - {{ $name }}-{{ . }}
      {{- end }}
  {{- if include "topicfs.findsBalancer" . }}
  - apiGroups: [""]
    resources: [services]
    verbs: [get]
    resourceNames:
      {{- range until (int .Values.nodes) }}
      - {{ $name }}-{{ . }}-external
      {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
{{ include "topicfs.binding" (list . "") }}
