#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror does not switch while it names the clients of a copied DENY differently than its source.
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"
# shellcheck source=tests/clients/oauthbearer/provider.bash
. "$source_root/tests/clients/oauthbearer/provider.bash"

claim=topicfs.oauthbearer.groups.claim
settings=("${token_settings[@]}" "${rule_settings[@]}" "$keys_in_file" topicfs.mount.groups.enable=true "$claim=groups")
for _ in 1 2; do spare_address; done
choose_port
standby_start() {
    start_node "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://${spare[0]}" "topicfs.mirror.dir=$MIRRORS" "${settings[@]}" "$@"
}
site_start old "${settings[@]}"
site_stop old # Its address is known now.
site_start old "listeners=PLAINTEXT://${site_address[old]},SASL_PLAINTEXT://${spare[1]}" "${settings[@]}"
mkdir old/mount/salaries && echo secret >> old/mount/salaries/0
printf 'TOPIC LITERAL salaries %s\n' 'ALLOW READ * User:*' 'DENY READ * '{Group:guests,User:bob} > old/mount/.acls

while read -r setting principal key; do
    standby_start "$setting"
    mirror start old --acls > /dev/null
    check_error "a standby with $setting does not switch" \
        "$principal may miss clients here: node 1 differs from the source in $key" mirror switch old
    stop_node
done << END
$claim= Group:guests $claim
$claim=roles Group:guests $claim
topicfs.oauthbearer.groups.prefix=sso/ Group:guests $claim or .prefix
topicfs.mount.groups.enable=false Group:guests topicfs.mount.groups.enable
sasl.oauthbearer.sub.claim.name=email User:bob sasl.oauthbearer.sub.claim.name
END

cp -a data unswitched
standby_start "$claim=" "listener.name.sasl_plaintext.oauthbearer.$claim=groups"
check 'with the same claim, under any prefix, it switches' mirror switch old
issue guest ec '{"groups":["guests"]}'
issue staff ec '{"groups":["staff"]}'
check_error 'and the DENY holds' 'Permission denied' files_as "${spare[0]}" guest cat salaries/0
check_equal 'only for its group' secret "$(files_as "${spare[0]}" staff cat salaries/0)"
stop_node

site_stop old
standby_start "$claim=" "log.dirs=$PWD/unswitched"
mirror switch old --without-source > said 2>&1
check 'a switch without the source names the rule, also after a restart' grep -q 'Group:guests may miss clients here' said
provider_clean_up
disconnect
