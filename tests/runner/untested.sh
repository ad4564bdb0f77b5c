#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The list of untested functions has those that no program entered, also if the program was killed.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

needs cc mold readelf
cd "$TEST_DIR" && mkdir broker marks || exit
cat > broker/first.c << 'SOURCE'
#include <signal.h>
int second(int count);

static int step(int count)
{
    return count + 1;
}
int main(int count, char **arguments)
{
    return second(step(count)) + raise(SIGKILL);
}
SOURCE
cat > broker/second.c << 'SOURCE'
static int step(int count)
{
    return count * 2;
}
int second(int count)
{
    return count > 2 ? step(count) : 0;
}
SOURCE
cc -O2 -D_GNU_SOURCE -c "$source_root/tests/function_marker.c"
check 'the program builds' cc -O2 -finstrument-functions -fuse-ld=mold -Wl,--build-id -o program broker/*.c function_marker.o
{ ./program; } 2> /dev/null
check_equal 'a function that was not entered is listed, beside its namesake' \
    $'broker/second.c:1: step\nno test has executed 1 of 4 functions' "$("$source_root/tests/untested.py" marks program)"
{ ./program again; } 2> /dev/null
check_equal 'runs add up' 'no test has executed 0 of 4 functions' "$("$source_root/tests/untested.py" marks program)"
finish
