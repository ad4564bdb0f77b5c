#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The standby removes records, a topic and a group. Wherever its log starts, exactly the records that it never got
# return. Going back names the topic and the group.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/put_back.bash"

# Both sites have "a b" but for `empty`. Only east has "c d e" but for `level`. West adds 1 to 6, and purges up to here.
declare -A purged=([before]=1 [at]=2 [inside]=3 [behind]=7 [level]=7 [empty]=5 [later]=0)
declare -A wanted=([before]='b 1 2 3 4 5 6 c d e' [at]='1 2 3 4 5 6 c d e' [inside]='2 3 4 5 6 c d e'
    [behind]='6 c d e' [level]=6 [empty]='6 c d e' [later]='3 4 5 6 c d e')
add() { printf '%s\n' "${@:3}" | at "$1" produce "$2" 0; }

for site in east west; do site_start $site "${settings[@]}"; done
for topic in "${!purged[@]}" dropped; do
    mkdir "$east/$topic"
    [ "$topic" = empty ] || add east "$topic" a b
done
for group in staying leaving; do
    mkdir "$east/.groups/$group"
    echo 2 > "$east/.groups/$group/before/0"
done
check 'west stands by' at west mirror start east
for group in staying leaving; do
    check "and gets the group $group" wait_for 30 grep -qsx 2 "$west/.groups/$group/before/0"
done
check 'then it falls behind' at west mirror pause east
for topic in "${!purged[@]}"; do [ "$topic" = level ] || add east "$topic" c d e; done
fail_over
for topic in "${!purged[@]}"; do
    add west "$topic" {1..6}
    check_equal "west purges $topic" 0 "$(ask west delete "$topic" "${purged[$topic]}")"
done
check 'and deletes a topic and a group' rmdir "$west/dropped" "$west/.groups/leaving"
go_back
check_equal 'the switch names both, and nothing else' 'topic dropped group leaving' \
    "$(sed -n 's/^note: *the source lacks \(.*\), which stays here.*/\1/p' "$said" | xargs)"

check_equal 'a purge passes a fork after the rewind' 0 "$(ask east delete later 4)"
check 'the restore has no doubt' aside restore --all
for topic in "${!purged[@]}"; do
    check_equal "$topic has what west kept, and what it never got" "${wanted[$topic]}" "$(values east "$topic")"
done
check 'nothing is left' aside discard --all
check 'east is healthy' wait_for 20 grep -q '^ok' "$east/.health"

# No switch tells where east parts from a copy of a copy.
site_start north "${settings[@]}"
mkdir "$east"/far{3,7}
for topic in far{3,7}; do add east "$topic" a b; done
check 'west removes its old mirror' at west mirror remove east
check 'west stands by for two new topics' at west mirror start east --topics 'far*'
check 'and north for west' at north mirror start west --topics 'far*'
for topic in far{3,7}; do check "north gets $topic" wait_for 30 prints 'a b' values north "$topic"; done
check 'west falls behind' at west mirror pause east
for topic in far{3,7}; do add east "$topic" c d e; done
check 'north takes over' at north mirror switch west --without-source
for start in 3 7; do
    add north far$start {1..6}
    check_equal "and purges far$start" 0 "$(ask north delete far$start $start)"
done
check 'east follows north' at east mirror start north --topics 'far*' --accept writes
check 'rewinds' at east mirror rewind north --topics '*'
check 'and takes over' at east mirror switch north
check_error 'records that nothing proves missing are a doubt' 'far7/0: the topic may have had 5' aside restore --all
check 'which is accepted' aside restore --all --accept comparison
check_equal 'only the proven ones return' '2 3 4 5 6 d e, 6' "$(values east far3), $(values east far7)"
check 'the others are kept' aside restore far3 --include uncompared
check_equal 'and return when asked' '2 3 4 5 6 d e a b c' "$(values east far3)"
finish
