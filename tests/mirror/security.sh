#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Access rules and quotas follow the source, the operator's own stay, and missing users and rights are named.
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"

authorizer=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
site_start old $authorizer
start_node $authorizer "topicfs.mirror.dir=$MIRRORS"
cluster='CLUSTER LITERAL kafka-cluster' far=old/mount
rules() { grep -v 'ANONYMOUS\|^#' "$MOUNT/.acls" | tr '\t' ' ' | sort; }

mkdir $far/orders
for user in ann bob eve; do
    echo secret > $far/.users/$user/password
    echo producer_byte_rate=1000 > $far/.users/$user/quota
done
echo secret > "$MOUNT/.users/bob/password"
printf '%s\n' {TOPIC,GROUP}' LITERAL * ALLOW ALL * User:ANONYMOUS' 'TOPIC PREFIXED ord ALLOW READ * User:'{ann,bob,CN=till} \
    "$cluster DENY ALTER * User:ANONYMOUS" >> $far/.acls
printf '%s\n' "$cluster ALLOW ALL * User:ANONYMOUS" 'TOPIC PREFIXED ord ALLOW READ * User:bob' >> "$MOUNT/.acls"

mirror start old
obstacle 'hidden groups forbid a switch' 'the source may hide groups'
check 'the start names the right for rules' grep -q 'access rules: allow the login DESCRIBE on' <(mirror start old --acls --quotas)
check 'and that for quotas' status_has 'quotas: allow the login DESCRIBE_CONFIGS on'
mirror pause old
printf '%s\n' "$cluster ALLOW "{DESCRIBE,DESCRIBE_CONFIGS}' * User:ANONYMOUS' >> $far/.acls
mirror start old
check 'a missing user is listed' wait_for 40 status_has 'user ann is missing here'
check 'and a principal of the rules' status_has 'user CN=till has access rules'
check_not 'but no user that is here' status_has 'user bob'
check 'a rule against the operator is left out' status_has 'DENY ALTER .* would lock out an operator'
check_equal 'the others are copied' "$(printf 'TOPIC PREFIXED ord ALLOW READ * User:%s\n' ann bob CN=till | sort)" "$(rules)"
for user in ann eve; do echo secret > "$MOUNT/.users/$user/password"; done
check_equal 'and the quotas' producer_byte_rate=1000 "$(sort -u "$MOUNT"/.users/{ann,bob,eve}/quota)"

echo producer_byte_rate=5 > "$MOUNT/.users/bob/quota"
kill_node
printf '%s\n' 'remove TOPIC PREFIXED ord ALLOW READ * User:'{ann,bob,CN=till} >> $far/.acls
echo producer_byte_rate=2000 | tee $far/.users/{ann,bob}/quota > /dev/null
echo > $far/.users/eve/quota
start_node $authorizer "topicfs.mirror.dir=$MIRRORS"
check_error 'the DENY that was left out is a doubt' "doubt rules: the rule $cluster DENY ALTER" mirror switch old
check 'which the operator can accept' mirror switch old --accept rules
check_equal "revoked rules are gone, and the operator's own stays" 'TOPIC PREFIXED ord ALLOW READ * User:bob' "$(rules)"
check_equal 'quotas change and end, but not a local one' 'producer_byte_rate=2000 producer_byte_rate=5' "$(cat "$MOUNT"/.users/{ann,bob,eve}/quota | xargs)"
disconnect
