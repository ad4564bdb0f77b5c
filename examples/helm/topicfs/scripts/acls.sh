# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Gives each user and group in the arguments exactly these access rules. An argument is a line as .acls lists it, but without escapes.
wait_for_cluster

# A rule on this unused name marks the chart's users, so that a later run finds those that have left the values.
mark=$'TRANSACTIONAL_ID LITERAL managed-by-helm\t'
declare -A wanted=() stored=() surplus=()

# Sets $own_mark for the principal of the rule $1. Any DENY for a group would lock out the users whose groups are not all known.
mark_choose() {
    local principal=${1#*$'\t'* * * } permission=DENY
    [[ $principal != Group:* ]] || permission=ALLOW
    own_mark="$mark$permission DESCRIBE * $principal"
}

for rule; do
    mark_choose "$rule"
    wanted[$rule]=yes
    wanted[$own_mark]=yes
done

# Prints the rules $2... with the word $1 before each. The marks come first, then DENY, then ALLOW.
in_order() {
    local rule
    for rule in "${@:2}"; do [[ $rule != "$mark"* ]] || echo "$1$rule"; done
    for rule in "${@:2}"; do [[ $rule == "$mark"* || $rule == *$'\tALLOW '* ]] || echo "$1$rule"; done
    for rule in "${@:2}"; do [[ $rule == "$mark"* || $rule != *$'\tALLOW '* ]] || echo "$1$rule"; done
}

listing=$(topicfs files cat .acls)
while IFS= read -r line; do
    printf -v rule %b "$line"
    [ -z "$rule" ] || stored[$rule]=$line
done <<< "$listing"
for rule in "${!stored[@]}"; do
    mark_choose "$rule"
    [[ -n ${wanted[$rule]:-} || -z ${wanted[$own_mark]:-}${stored[$own_mark]:-} ]] || surplus[${stored[$rule]}]=yes
done

# In this order a user keeps the rights that stay, gains none in between, and is still marked if the Job is killed.
changes=$(in_order '' "${!wanted[@]}" && in_order 'remove ' "${!surplus[@]}" | tac)
[ -n "$changes" ] || exit 0
cat -n <<< "$changes" # A refusal names the number of its line.
topicfs files append .acls <<< "$changes"
