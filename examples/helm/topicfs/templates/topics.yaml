{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /*
This Job is no hook: with --wait a hook would wait for a parent chart's applications, which may wait for their topics.
A Job cannot be changed, so its name follows its text.
*/}}
{{- define "topicfs.topicsPod" -}}
metadata:
  labels: {{ include "topicfs.podLabels" (list . "topics") }}
spec:
  {{- include "topicfs.restrictedPod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: topics
      {{- include "topicfs.runs" (list . "topics.sh") | nindent 6 }}
      args:
        {{- range $index, $topic := .Values.topics }}
        - {{ quote .name }}
        - "{{ with .partitions }}{{ int . }}{{ end }}"
        - "{{ with .replicationFactor }}{{ int . }}{{ end }}"
        {{- range $key, $value := .config }}
        - {{ include "topicfs.text" (list (printf "topics[%d].config.%s" $index $key) $value) | print $key "=" | include "topicfs.literal" }}
        {{- end }}
        - ""
        {{- end }}
      {{- include "topicfs.restricted" . | nindent 6 }}
      {{- include "topicfs.jobResources" . | nindent 6 }}
      env:
        {{- include "topicfs.clientEnv" (list . (include "topicfs.host" .) .Values.logins.admin) | nindent 8 }}
      volumeMounts:
        {{- include "topicfs.clientMounts" . | nindent 8 }}
  volumes:
    {{- include "topicfs.clientVolumes" (list . .Values.logins.admin) | nindent 4 }}
{{- end }}
{{- if .Values.topics }}
{{- $pod := include "topicfs.topicsPod" . }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "topicfs.metadata" (list . (print "-topics-" (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  backoffLimit: 4
  template:
    {{- $pod | nindent 4 }}
{{- end }}
