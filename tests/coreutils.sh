#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Prints a directory with one set of coreutils under their usual names: coreutils.sh gnu|busybox|rust|rust-all
# Rust's are compiled at the first call. `rust` has only cat and tail, because all programs take minutes.
# They need a recent cargo, or micromamba to fetch one. The status is 77 if both are missing.
set -euo pipefail

version=0.8.0 # The default of Ubuntu 26.04. Debian's rust-coreutils is older, and behaves differently.
rust_minimum=1.88

gnu_programs() {
    dpkg -L coreutils | grep -E '^(/usr)?/bin/.'
}

fill_gnu() {
    gnu_programs | xargs -d '\n' ln -s -t "$part"
}

# Links the names of the program $1, which is in $part. Others, such as hostname, come from other packages on Ubuntu too.
link_names() {
    local name names
    names=$("$part/$1" --list | grep -Fxf <(gnu_programs | sed 's|.*/||'))
    for name in $names; do ln -s "$1" "$part/$name"; done
}

fill_busybox() {
    ln -s "$(command -v busybox)" "$part"
    link_names busybox
}

# Compiles the crate's features $1. It keeps the profile of a release, whose arithmetic and assertions users have, but does not optimise.
fill_rust() {
    local found
    found=$(cargo --version 2> /dev/null | cut -d ' ' -f 2) || found=0
    if dpkg --compare-versions "$found" lt $rust_minimum; then
        command -v micromamba > /dev/null || { echo "coreutils.sh: needs cargo $rust_minimum or micromamba" && exit 77; }
        micromamba create -q -y -p "$scratch/rust" --override-channels -c conda-forge "rust>=$rust_minimum"
        PATH=$scratch/rust/bin:$PATH
    fi
    CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=4 \
        cargo install --quiet --root "$scratch" --target-dir "$scratch/target" coreutils --version $version --locked \
        --no-default-features --features "$1"
    mv "$scratch/bin/coreutils" "$part"
    link_names coreutils
}

case ${1:-} in
gnu | busybox) set_name=$1 fill=("fill_$1") ;;
rust) set_name=$1-$version fill=(fill_rust 'cat tail') ;;
rust-all) set_name=$1-$version fill=(fill_rust unix) ;;
*) echo 'usage: coreutils.sh gnu|busybox|rust|rust-all' >&2 && exit 2 ;;
esac
directory=${XDG_CACHE_HOME:-$HOME/.cache}/topicfs-tests/coreutils-$set_name
mkdir -p "${directory%/*}"
exec 9> "$directory.lock"
flock 9
if ! "$directory/cat" /dev/null 2> /dev/null; then
    scratch=$(mktemp -d "$directory.XXXXXX") part=$scratch/part
    trap 'rm -rf "$scratch"' EXIT
    mkdir -m 755 "$part"
    "${fill[@]}" >&2
    "$part/cat" /dev/null
    rm -rf "$directory"
    mv "$part" "$directory"
fi
echo "$directory"
