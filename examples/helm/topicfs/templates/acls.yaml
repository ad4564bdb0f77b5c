{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* This Job runs scripts/acls.sh. It also runs without rules, to remove the last ones. */}}
{{- $types := dict "topic" "TOPIC" "group" "GROUP" "transactionalId" "TRANSACTIONAL_ID" "cluster" "CLUSTER" }}
{{- $configs := list "DescribeConfigs" "AlterConfigs" }}
{{- $fitting := dict "transactionalId" (list "Write" "TwoPhaseCommit") "group" (concat $configs (list "Read" "Delete")) }}
{{- $_ := set $fitting "topic" (concat $configs (list "Read" "Write" "Create" "Delete" "Alter")) }}
{{- $_ = set $fitting "cluster" (concat $configs (list "Create" "Alter" "ClusterAction" "IdempotentWrite")) }}
{{- $lines := list }}
{{- range $index, $rule := .Values.acls }}
  {{- $named := pick $rule "topic" "group" "transactionalId" "cluster" | keys }}
  {{- if ne (len $named) 1 }}
    {{- fail (printf "acls[%d] needs exactly one of topic, group, transactionalId and cluster" $index) }}
  {{- end }}
  {{- if eq (hasKey $rule "user") (hasKey $rule "userGroup") }}
    {{- fail (printf "acls[%d] needs exactly one of user and userGroup" $index) }}
  {{- end }}
  {{- if hasPrefix "Group:" ($rule.user | default "") }}
    {{- fail (printf "acls[%d].user: for a group of users write userGroup: %s" $index (trimPrefix "Group:" $rule.user)) }}
  {{- end }}
  {{- $principal := hasKey $rule "user" | ternary (print "User:" $rule.user) (print "Group:" $rule.userGroup) }}
  {{- $type := first $named }}
  {{- $name := eq $type "cluster" | ternary "kafka-cluster" (get $rule $type) }}
  {{- $pattern := and (ne $name "*") (hasSuffix "*" $name) | ternary (print "PREFIXED " (trimSuffix "*" $name)) (print "LITERAL " $name) }}
  {{- $operations := concat (list "All" "Describe") (get $fitting $type) }}
  {{- range .operations }}
    {{- if not (has . $operations) }}
      {{- fail (printf "acls[%d].operations: a %s takes %s, but not %s" $index $type (join ", " $operations) .) }}
    {{- end }}
    {{- $permission := empty $rule.deny | ternary "ALLOW" "DENY" }}
    {{- $lines = append $lines (printf "%s %s\t%s %s * %s" (get $types $type) $pattern $permission (snakecase . | upper) $principal) }}
  {{- end }}
{{- end }}
{{- $wanted := or (kindIs "slice" .Values.acls) .Values.logins.enabled .Values.users (.Values.clientCertificates).enabled }}
{{- if and $wanted (include "topicfs.hasLogins" .) .Values.logins.accessRules }}
{{ include "topicfs.adminJob" (list . "acls" $lines) }}
{{- else if $lines }}
  {{- fail "acls have no effect without logins.enabled and logins.accessRules" }}
{{- end }}
