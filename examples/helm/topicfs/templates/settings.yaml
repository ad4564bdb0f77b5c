{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* This is the nodes' server.properties. A change of "topicfs.settings" restarts them. */}}

{{- define "topicfs.settings" -}}
{{- $listeners := "CLIENTS://:9092,CONTROLLER://:9093" }}
{{- $protocols := printf "CLIENTS:%[1]s,CONTROLLER:%[1]s" (include "topicfs.protocol" .) }}
{{- $own := dict "process.roles" "broker,controller" "controller.listener.names" "CONTROLLER" "inter.broker.listener.name" "CLIENTS" }}
{{- if ne .Values.external.type "None" }}
  {{- $listeners = print $listeners ",EXTERNAL://:9094" }}
  {{- $protocols = print $protocols ",EXTERNAL:" (include "topicfs.externalProtocol" .) }}
{{- end }}
{{- /* Certificates have their own listener, so nodes and Jobs need none, and one rolling restart turns them on. */}}
{{- if (.Values.clientCertificates).enabled }}
  {{- $listeners = print $listeners ",MTLS://:9095" }}
  {{- $protocols = print $protocols ",MTLS:SSL" }}
  {{- range empty .Values.clientCertificates.external | ternary (list "mtls") (list "mtls" "external") }}
    {{- $_ := set $own (printf "listener.name.%s.ssl.client.auth" .) "required" }}
    {{- $_ = set $own (printf "listener.name.%s.ssl.truststore.location" .) "/etc/topicfs-client-authority/ca.crt" }}
  {{- end }}
{{- end }}
{{- $_ := set $own "listeners" $listeners }}
{{- $_ = set $own "listener.security.protocol.map" $protocols }}
{{- $_ = set $own "log.dirs" "/var/lib/kafka/data" }}
{{- $_ = set $own "topicfs.token.file" "/etc/topicfs-token/token" }}
{{- $_ = set $own "topicfs.registry.listener" (ternary "CLIENTS://:8081" "none" .Values.registry.enabled) }}
{{- if (.Values.web).enabled }}
  {{- $_ = set $own "topicfs.files.listener" "CLIENTS://:8082" }}
{{- end }}
{{- if include "topicfs.tlsSecret" . }}
  {{- $_ = set $own "ssl.keystore.location" "/etc/topicfs-tls" }}
{{- end }}
{{- if .Values.external.tlsSecret }}
  {{- $_ = set $own "listener.name.external.ssl.keystore.location" "/etc/topicfs-external-tls" }}
{{- end }}
{{- if and (include "topicfs.hasLogins" .) .Values.logins.accessRules }}
  {{- $_ = set $own "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
{{- end }}
{{- if or .Values.prometheus.enabled .Values.prometheus.podMonitor }}
  {{- $_ = set $own "topicfs.http.listener" ":9644" }}
{{- end }}
{{- with .Values.backup }}
  {{- range $key, $value := dict "url" (empty .existingClaim | ternary .url "/var/lib/topicfs-backup") "s3.region" .region "s3.endpoint" .endpoint }}
    {{- if $value }}{{ $_ = set $own (print "topicfs.backup." $key) $value }}{{ end }}
  {{- end }}
{{- end }}

{{- $reserved := list "node.id" "broker.id" "advertised.listeners" "controller.quorum.voters" "controller.quorum.bootstrap.servers" "topicfs.nodes" "log.dir" "topicfs.http.listener" "topicfs.scram.credentials" }}
{{- range $key, $value := .Values.settings }}
  {{- if or (hasKey $own $key) (has $key $reserved) }}
    {{- fail (printf "settings.%s: the chart sets this key from its other values" $key) }}
  {{- end }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ = set $own $key (include "topicfs.text" (list (print "settings." $key) $value)) }}
  {{- end }}
{{- end }}
{{- /* A node that only lacks this key keeps the other nodes' value, and cannot start without their truststore. */}}
{{- $externalAuth := "listener.name.external.ssl.client.auth" }}
{{- if and (contains "EXTERNAL:SASL_SSL" $protocols) (not (or (hasKey $own $externalAuth) (hasKey $own "ssl.client.auth"))) }}
  {{- $_ = set $own $externalAuth "none" }}
{{- end }}
{{- /* scripts/node.sh adds the issuer and the address of its keys. */}}
{{- with include "topicfs.audience" . }}
  {{- range $key, $value := $own }}
    {{- if regexMatch `^(listener\.name\.clients\.)?(oauthbearer\.sasl\.jaas|.*oauthbearer\.(jwks\.(endpoint\.url|token)|expected|sub\.))` $key | and (not (hasPrefix "listener.name.external." $key)) }}
      {{- fail (printf "settings.%s: with logins.serviceAccounts, port 9092 takes only the tokens of Kubernetes. For clients outside, begin the key with listener.name.external." $key) }}
    {{- end }}
  {{- end }}
  {{- $prefix := "listener.name.clients." }}
  {{- $mechanisms := coalesce (get $own (print $prefix "sasl.enabled.mechanisms")) (get $own "sasl.enabled.mechanisms") "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN" }}
  {{- $_ = set $own (print $prefix "sasl.enabled.mechanisms") (append (nospace $mechanisms | splitList ",") "OAUTHBEARER" | uniq | join ",") }}
  {{- $_ = set $own (print $prefix "sasl.oauthbearer.expected.audience") . }}
  {{- $_ = set $own (print $prefix "topicfs.oauthbearer.jwks.token.file") "/etc/topicfs-account/token" }}
  {{- $_ = set $own (print $prefix "oauthbearer.sasl.jaas.config") `OAuthBearerLoginModule required ssl.truststore.location="/etc/topicfs-account/ca.crt";` }}
{{- end }}
{{- if include "topicfs.hasLogins" . }}
  {{- $_ = set $own "super.users" (list (print "User:" .Values.logins.admin) (get $own "super.users") | compact | join ";") }}
{{- end }}

{{- range $key, $value := $own }}
{{ $key }}={{ $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- end }}
{{- end }}

{{- /*
Only a node with an empty volume needs the founders, so a change of their list restarts nothing. Running pods see such
a change, so the list does not depend on clusterDomain. checks.yaml reads the other lines at the next upgrade.
*/}}
{{- $founders := list }}
{{- range until (min .Values.nodes 3 | int) }}
  {{- $founders = append $founders (printf "%[1]d@%[2]s-%[1]d.%[2]s-nodes.%[3]s.svc:9093" . (include "topicfs.name" $) $.Release.Namespace) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "topicfs.metadata" (list . "") | nindent 2 }}
data:
  {{- dict "server.properties" (printf "controller.quorum.voters=%s%s\n" (join "," $founders) (include "topicfs.settings" .)) | toYaml | nindent 2 }}
