#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes programs of this checkout commands, for the quickstart: add_to_path.sh PROGRAM...
# Each gets a wrapper script in /usr/local/bin or ~/.local/bin. A link would hide a package that is installed later.
# A command from elsewhere is never replaced. If the user must still do something, the output says what.
# shellcheck disable=SC2016 # The inner shell and the user's shell expand these.
set -euo pipefail

mark='# A wrapper from the quickstart of topicfs.'
shared=/usr/local/bin
personal=~/.local/bin
missing_from_path=

wrapper_for() {
    cat << END
#!/usr/bin/env bash
$mark
# An installed program of this name wins, even if it comes later on the PATH.
IFS=: path=:\$PATH:
for directory in \${path#*":\${0%/*}:"}; do
    other=\$directory/${1##*/}
    [ ! -f "\$other" ] || [ ! -x "\$other" ] || head -c 100 "\$other" | grep -qxF '$mark' || exec "\$other" "\$@"
done
exec ${1@Q} "\$@"
END
}

is_wrapper() {
    [ -f "$1" ] && grep -qxF "$mark" <(head -c 100 "$1")
}

is_on_path() {
    [[ :$PATH: == *":$1:"* ]]
}

# write_wrapper PROGRAM FILE. A second run changes nothing, so sudo does not ask again.
write_wrapper() {
    local text as=()
    text=$(wrapper_for "$1")
    if [ -e "$2" ] || [ -L "$2" ]; then
        is_wrapper "$2" || return
        [ "$(cat "$2")" != "$text" ] || return 0
    fi
    if [ "$UID" -ne 0 ] && [ "${2%/*}" = "$shared" ]; then
        is_on_path "$shared" && command -v sudo > /dev/null || return
        echo "making $2 with sudo" >&2
        as=(sudo)
    fi
    "${as[@]}" sh -c 'umask 022 && mkdir -p "${1%/*}" && cat > "$1" && chmod 755 "$1"' - "$2" <<< "$text"
}

add_program() {
    local program=$1 name=${1##*/} other directory directories=("$shared" "$personal")
    while IFS= read -r other; do
        ! is_wrapper "$other" || continue
        [ "$other" -ef "$program" ] || echo "Command:      $other was installed before, and stays. This checkout has $program"
        return
    done < <(type -aP "$name")
    # The personal directory needs no sudo, and a wrapper there shows that sudo has failed before.
    if [ "$UID" -ne 0 ] && { is_on_path "$personal" || is_wrapper "$personal/$name"; }; then
        directories=("$personal")
    fi
    for directory in "${directories[@]}"; do
        write_wrapper "$program" "$directory/$name" || continue
        echo "Command:      $directory/$name"
        [ "$(type -P "$name")" -ef "$directory/$name" ] || missing_from_path=$directory
        return
    done
    printf 'Type first:   export PATH="$PATH":%q\n' "${program%/*}"
}

for program; do add_program "$(realpath "$program")"; done
[ -z "$missing_from_path" ] || printf 'Type first:   export PATH=%q:"$PATH"\n' "$missing_from_path"
