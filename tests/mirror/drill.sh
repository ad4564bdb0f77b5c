#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# During a drill, production refuses to become a copy of its standby, also after restarts. After a real loss it agrees.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

restart() { site_kill "$1" && site_start "$1"; }
# refuses WORDS TOPIC
refuses() { check_error "$1" "doubt writes: topic $2" at east mirror start west --topics "$2"; }

for site in east west; do site_start $site; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount
for topic in linked apart; do mkdir "$east/$topic" && echo one >> "$east/$topic/0"; done
check 'west stands by' at west mirror start east
for topic in linked apart; do check "and has $topic" wait_for 15 holds "$west/$topic/0" one; done

check 'a drill begins' at west mirror switch east --topics linked --without-source
check 'west sees that east runs' wait_for 20 says west 'topic linked was switched while the source kept running'
restart east
restart west
refuses 'east refuses the first order after both have restarted' linked

check 'west loses contact' at west mirror pause east
check 'another drill begins' at west mirror switch east --topics apart --without-source
refuses 'east refuses' apart
restart east
refuses 'also after a restart' apart
for topic in linked apart; do check "$topic is still writable" append_line "$east/$topic/0" two; done

check 'the drills end' at west mirror start east --topics '*'
for topic in linked apart; do check "$topic is copied again" wait_for 15 holds "$west/$topic/0" 'one two'; done
site_kill east
check 'west takes over after a real loss' at west mirror switch east --without-source
site_start east
check 'east follows it without a doubt' at east mirror start west
finish
