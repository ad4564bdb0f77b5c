{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* The pods' template must not depend on the number of nodes, or growing would restart them all. */}}
{{- $name := include "topicfs.name" . }}
{{- $nodes := include "topicfs.labels" (list . "node") }}
{{- $host := print "$(POD_NAME)." (include "topicfs.domain" .) }}
{{- $external := .Values.external }}
{{- $mutual := (.Values.clientCertificates).enabled }}
{{- $secrets := dict "token" (.Values.token.existingSecret | default (print $name "-token")) "tls" (include "topicfs.tlsSecret" .) "external-tls" $external.tlsSecret }}
{{- $annotations := dict "kubectl.kubernetes.io/default-container" "topicfs" }}
{{- if .Values.prometheus.enabled }}
{{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9644") }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $nodes }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ int .Values.nodes }}
  serviceName: {{ $name }}-nodes
  # No pod is ready without a majority, so they start together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Clients get a moment to learn the new address before the next pod stops.
  minReadySeconds: 5
  selector:
    matchLabels: {{ $nodes }}
  template:
    metadata:
      labels: {{ include "topicfs.podLabels" (list . "node") }}
      annotations: {{ merge $annotations (.Values.podAnnotations | default dict) | toJson }}
    spec:
      {{- include "topicfs.restrictedPod" . | nindent 6 }}
      serviceAccountName: {{ quote $name }}
      # A node hands its partitions over and ends within 60 seconds.
      terminationGracePeriodSeconds: 70
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.zoneSpread }}
          labelSelector:
            matchLabels: {{ $nodes }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ $nodes }}
        {{- end }}
      initContainers:
        - name: addresses
          {{- include "topicfs.runs" (list . "addresses.sh") | nindent 10 }}
          {{- include "topicfs.restricted" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: FINDS_BALANCER, value: {{ include "topicfs.findsBalancer" . | quote }}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: account, mountPath: /etc/topicfs-account, readOnly: true}
            - {name: settings, mountPath: /etc/topicfs-founders, readOnly: true}
      containers:
        - name: topicfs
          {{- include "topicfs.runs" (list . "node.sh") | nindent 10 }}
          {{- include "topicfs.restricted" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KAFKA_NODE_ID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            # Kubernetes 1.35 copies this label from the machine to the pod. Without it the node has no rack.
            - {name: KAFKA_BROKER_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            # A removed node stays out while its pod lasts. A new pod on its volume joins again.
            - {name: TOPICFS_INSTANCE, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "CLIENTS://{{ $host }}:9092{{ if $mutual }},MTLS://{{ $host }}:9095{{ end }}"}
            # The settings are a part of the pod, so a node that restarts during an upgrade keeps its own.
            - {name: SETTINGS, value: {{ include "topicfs.settings" . | include "topicfs.literal" }}}
            {{- /* Commands log in only at the addresses of the client file, so it also has the names that users type. */}}
            {{- include "topicfs.clientEnv" (list . (list $host $name (print $name "." .Release.Namespace ".svc") (include "topicfs.host" .) | uniq) .Values.logins.admin) | nindent 12 }}
            {{- if ne $external.type "None" }}
            - {name: EXTERNAL_TYPE, value: {{ $external.type }}}
            - {name: EXTERNAL_PORT, value: "{{ eq $external.type "NodePort" | ternary $external.nodePort $external.port | int }}"}
            {{- if $external.host }}
            - {name: EXTERNAL_HOST, value: {{ quote $external.host }}}
            {{- else if eq $external.type "NodePort" }}
            - {name: EXTERNAL_HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            {{- end }}
            {{- end }}
            {{- if or .Values.logins.allowRemoval (not .Values.logins.accessRules) }}
            - {name: MAY_DROP, value: {{ if .Values.logins.allowRemoval }}logins and {{ end }}rules}
            {{- end }}
            {{- with include "topicfs.audience" . }}
            - {name: ACCOUNTS_AUDIENCE, value: {{ quote . }}}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.backup.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9644}
            {{- if $mutual }}
            - {name: mtls, containerPort: 9095}
            {{- end }}
            {{- if ne $external.type "None" }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if .Values.registry.enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            {{- if (.Values.web).enabled }}
            - {name: web, containerPort: 8082}
            {{- end }}
          # No startup probe is needed: /livez succeeds during a long recovery.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: settings, mountPath: /etc/topicfs-founders, readOnly: true}
            - {name: pod-settings, mountPath: /mnt/shared/config}
            {{- if include "topicfs.hasLogins" . }}
            - {name: pod-logins, mountPath: /etc/topicfs-logins, readOnly: true}
            {{- end }}
            {{- if include "topicfs.audience" . }}
            - {name: account, mountPath: /etc/topicfs-account, readOnly: true}
            {{- end }}
            {{- if $mutual }}
            - {name: client-authority, mountPath: /etc/topicfs-client-authority, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/topicfs-{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if (.Values.mirrors).existingSecret }}
            - {name: mirrors, mountPath: /etc/topicfs/mirrors, readOnly: true}
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - {name: backup, mountPath: /var/lib/topicfs-backup}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: settings, configMap: {name: {{ quote $name }}}}
        - {name: pod-settings, emptyDir: {medium: Memory}}
        {{- if include "topicfs.hasLogins" . }}
        - name: pod-logins
          projected:
            defaultMode: 288
            sources:
              {{- with .Values.logins.existingSecret }}
              - secret: {name: {{ quote . }}}
              {{- end }}
              {{- range $user, $_ := include "topicfs.users" . | fromJson }}
              - secret: {name: {{ quote .secret }}, items: [{key: {{ quote .key }}, path: {{ quote $user }}}]}
              {{- end }}
        {{- end }}
        {{- if $mutual }}
        - name: client-authority
          secret:
            secretName: {{ .Values.clientCertificates.authoritySecret | default (include "topicfs.tlsSecret" .) | quote }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        - {name: tmp, emptyDir: {medium: Memory}}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}}  # 0440
        {{- end }}
        {{- end }}
        {{- with (.Values.mirrors).existingSecret }}
        {{- /* Nodes must still start when this Secret is deleted after a move. */}}
        - {name: mirrors, secret: {secretName: {{ quote . }}, optional: true, defaultMode: 288}}
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- include "topicfs.accountVolume" . | nindent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  # The claims get the selector's labels. These lack app.kubernetes.io/instance, by which Argo CD finds what to prune.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with coalesce .Values.storage.className (.Values.global).defaultStorageClass (.Values.global).storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
