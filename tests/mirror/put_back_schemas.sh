#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Schemas that the standby never got return with their ids, before their records, and overrule nothing that it has done.
# A record whose schema cannot return is a doubt.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/put_back.bash"
. "$source_root/tests/registry_calls.sh"

settings+=(topicfs.registry.listener=127.0.0.1:0)
field() { printf '{"name":"%s","type":"long","default":0}' "$1"; }
add() { check "$1 gets a version" jq -e .id <(call POST "/subjects/$1/versions" "$(avro "${@:2}")"); }
# refer TOPIC SUBJECT VERSION
refer() { add "$1-value" Outer '{"name":"inner","type":"R"}' "references: [{name: \"R\", subject: \"$2\", version: $3}]"; }
decoded() { jq -c '.error // .payload' "$east/$1/.decoded/0"; }
versions() { call GET "/subjects/$1/versions" | jq -c '.error_code? // .'; }

for site in east west; do site_start $site "${settings[@]}"; done
site_do east find_registry
mkdir "$east"/{grown,rival,retired,erased,nested,misled,keyed,binary}
for topic in grown rival retired; do add $topic-value R "$(field first)"; done
add erased-value R "$(field erased)"
check 'west stands by' at west mirror start east
check 'and gets the schemas' wait_for 30 test -e "$west/.schemas/erased-value/1"
check 'then it falls behind' at west mirror pause east
for subject in {grown,rival,retired}-value part keyed-key unused; do add "$subject" R "$(field "${subject%-*}")"; done
refer nested part 1
refer misled rival-value 2
for topic in grown rival retired; do echo "{\"payload\":{\"$topic\":1}}" >> "$east/$topic/.decoded/0"; done
echo '{"payload":{"inner":{"part":1}}}' >> "$east/nested/.decoded/0"
echo '{"payload":{"inner":{"rival":1}}}' >> "$east/misled/.decoded/0"
echo '{"key":{"keyed":1},"payload":"text"}' >> "$east/keyed/.decoded/0"
echo '{"payload":{"erased":1}}' >> "$east/erased/.decoded/0"
printf '\0\0\1\2\3 is no id\n' | at east produce binary 0
fail_over
site_do west find_registry
add rival-value R "$(field west)"
for path in retired-value erased-value 'erased-value?permanent=true'; do answers '[1]' DELETE "/subjects/$path"; done
go_back
site_do east find_registry

check_error 'a schema that was deleted permanently is a doubt' 'doubt schemas: erased/0: 1 record' aside restore erased
check_error 'so is one whose reference means another schema' 'it refers to a version' aside restore misled
check_error 'also among all' 'doubt schemas' aside restore --all
check_equal 'and nothing has changed' '[1]' "$(versions grown-value)"
check_error 'discard keeps the lost versions' '8 changes that the registry lacks' aside discard _schemas

for run in first second; do
    check "the $run restore of the other topics" aside restore grown rival retired nested keyed binary
    for topic in grown rival retired; do check_equal "$topic is decoded" "{\"$topic\":1}" "$(decoded $topic)"; done
    check_equal 'so is a reference' '{"inner":{"part":1}}' "$(decoded nested)"
    check_equal 'and a key' '{"keyed":1}' "$(jq -c .key "$east/keyed/.decoded/0")"
    check_equal 'a version keeps its number' '[1,2]' "$(versions grown-value)"
    check "the standby's version stays the latest" grep -q west "$east/.schemas/rival-value/latest"
    answers '[1,2,3]' GET '/subjects/rival-value/versions?deleted=true'
    check_equal 'a deleted subject stays deleted' 40401 "$(versions retired-value)"
    check_equal 'and one that no record needs stays aside' 40401 "$(versions unused)"
done
check 'the doubts are accepted' aside restore --all --accept schemas
check_equal 'all other versions have returned' '[1] 40401' "$(versions unused) $(versions erased-value)"
check_error 'and only one is left' '1 change that the registry lacks' aside discard --all
finish
