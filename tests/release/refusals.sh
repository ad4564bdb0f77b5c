#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/release.sh refuses what is no release, and leaves no half of one. Podman and the trials are stand-ins here.
. "$(dirname "$0")/../harness.sh"
needs git dpkg-deb addr2line
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, as a release does"

output=$TEST_DIR/releases/new
mkdir -p "$TEST_DIR"/{bin,checkout}
(cd "$source_root" && cp -r --parents examples/{release.sh,release,install.md,container/Containerfile} "$TEST_DIR/checkout")
cd "$TEST_DIR/checkout" || exit 1
export PATH=$TEST_DIR/bin:$PATH XDG_CACHE_HOME=$TEST_DIR/cache GIT_CONFIG_GLOBAL=/dev/null
cat > "$TEST_DIR/bin/podman" << SCRIPT
#!/bin/sh
[ "\$1" != "\$FAILS" ] || exit 1
[ "\$1" != run ] || echo "\$*" > "$output.unfinished/out/contents/arguments"
SCRIPT
cat > examples/release/try.sh << 'SCRIPT'
#!/bin/sh
[ -z "$HANGS" ] || { echo $$ > "$HANGS"; exec tail -f /dev/null; }
[ "$1" != "$FAILS" ]
SCRIPT
chmod +x "$TEST_DIR/bin/podman"
echo "    version: '1.2.3'," > meson.build

commit() {
    git add -A && git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m change
}

release() {
    examples/release.sh "$@" "$output"
}

# Sets $run to a release that waits in its first trial, and $trial to that trial.
start_hanging() {
    rm -f "$TEST_DIR/trial"
    HANGS=$TEST_DIR/trial env --default-signal examples/release.sh "$output" 2> /dev/null &
    run=$!
    wait_for 20 test -s "$TEST_DIR/trial" || { fail 'a release reaches its trials'; finish; }
    trial=$(cat "$TEST_DIR/trial")
}

check_error 'a tree without git is refused' 'no git checkout' release
git init -q -b main && commit
check_error 'an unknown option' usage release --help
touch new
check_error 'a new file' 'not committed' release
commit
echo changed > new
check_error 'a changed file' 'not committed' release
commit
check_error 'a tag that is not the version' 'v1.2.4 is not the version' release --tag v1.2.4
git tag v1.2.4
check_error 'also if only the commit has it' 'v1.2.4 is not the version' release
commit
check_error 'a tag that does not exist' 'does not have the tag' release --tag v1.2.3
BASES=$TEST_DIR check_error 'a missing base' 'debian-12.tar is missing' release
check 'no refusal has made a file' test ! -e "${output%/*}"
check_equal 'before the tag, the version sorts before the release' '1.2.3~git4' "$(examples/release/version.sh)"
git tag v1.2.3

for part in pull run save image; do
    FAILS=$part check_error "a failure ends the release ($part)" 'has failed' release
    check_equal 'and leaves only the log' new.log "$(ls -A "${output%/*}")"
done
for signal in INT TERM HUP; do
    start_hanging
    kill -$signal "$run"
    wait "$run"
    check_equal "SIG$signal fails it, and leaves only the log" '1 new.log' "$? $(ls -A "${output%/*}")"
    check 'and ends its step' test ! -e "/proc/$trial"
done
start_hanging
check_error 'a second run at the same time is refused' 'another run' release
check "and leaves the first one's work" test -s "$output.unfinished/out/files/INSTALL.md"
{ kill -KILL "$run" "$trial" && wait "$run"; } 2> /dev/null
check 'a killed run leaves no release' test ! -e "$output"
touch "$output.unfinished/out/files/stale"
check_equal 'the next run makes it' "$output" "$(release --tag v1.2.3 2> /dev/null)"
check_empty "without the killed run's files" find "${output%/*}" -name stale -o -name '*.unfinished'
check 'with the bare version' grep -qF 'PACKAGE_VERSION=1.2.3 ' "$output"/CONTENTS-*
check_error 'a release is never replaced' 'exists already' release
check 'its checksums hold' env -C "$output" sha256sum --quiet --check "$output"/SHA256SUMS-*
check 'its steps have no dead link' python3 -B "$source_root/tests/readme/links.py" "$output"
echo again > new
check_equal 'a changed tree does not get the bare version' 1.2.3+git4 "$(examples/release/version.sh)"
commit
check_equal 'nor does a later commit' 1.2.3+git5 "$(examples/release/version.sh)"
check_error "which cannot use the earlier one's tag" 'does not have the tag' release --tag v1.2.3

follow() {
    bash -c '. examples/release/follow.sh; "$@"' - "$@" > /dev/null
}
check 'a trial accepts the output of the page' follow replay $'$ echo a  # comment\na\n$ true'
check_error 'but no other output' 'other output' follow replay $'$ echo b\na'
check_error 'no command that fails' 'other output' follow replay '$ false'
check_error 'and no page without commands' 'no console block' follow block new console
check_empty 'the steps have each heading that a trial follows' grep -vxFf <(sed -n 's/^## //p' "$output/INSTALL.md") \
    <(grep -oP "run_steps '\K[^']+" examples/release/follow.sh)
finish
