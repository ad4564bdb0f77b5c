#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the release of this commit for this machine's processor, and tries each file: release.sh [--tag TAG] [DIRECTORY]
# DIRECTORY appears only when all has passed. Its path is the last line printed. release.md has the details.
#   BASES=DIRECTORY   has debian-12.tar and debian-13.tar (container/base.sh), in place of the images of a registry
#   SHARE_CACHE=1     the build for this machine's own Debian uses this machine's ccache and DEB_CFLAGS_APPEND
set -euo pipefail
umask 022
source=$(cd "$(dirname "$0")/.." && pwd)

refuse() {
    echo "release.sh: $*" >&2
    exit 1
}

check_commit() {
    local changes name
    [ -e "$source/.git" ] || refuse "$source is no git checkout"
    changes=$(git -C "$source" status --porcelain --untracked-files=normal)
    [ -z "$changes" ] || refuse "the tree has changes that are not committed:"$'\n'"$changes"
    commit=$(git -C "$source" rev-parse HEAD)
    version=$("$source/examples/release/version.sh")
    for name in $tag $(git -C "$source" tag --points-at HEAD --list 'v[0-9]*'); do
        [ "$name" = "v${version%[~+]git*}" ] || refuse "the tag $name is not the version in meson.build, v${version%[~+]git*}"
        [ "$name" = "v$version" ] || refuse "this commit does not have the tag $name"
    done
}

check_machine() {
    local program debian
    [ "$(id -u)" -eq 0 ] || refuse "needs root, to mount in containers"
    for program in podman addr2line dpkg-deb; do
        command -v $program > /dev/null || refuse "$program is missing: install podman, binutils and dpkg"
    done
    for debian in ${BASES:+12 13}; do
        [ -f "$BASES/debian-$debian.tar" ] || refuse "$BASES/debian-$debian.tar is missing: examples/container/base.sh makes it"
    done
}

# Also removes what a killed run has left.
remove_work() {
    [ ! -e "$work/storage" ] || podman rm --all --force --time 0 > /dev/null 9<&-
    ! mountpoint -q "$work/storage/overlay" || umount -R -l "$work/storage/overlay"
    rm -rf --one-file-system "$work" "$state"
}

clean_up() {
    trap '' INT TERM HUP
    # The step may have ended by itself.
    [ -z "$running" ] || { kill -KILL -- "-$running" && wait "$running"; } 2> /dev/null || true
    remove_work
}

# step WORDS COMMAND...: COMMAND gets a process group of its own, so that a signal to this script can end all of it.
step() {
    local status=0
    echo "release.sh: $1" | tee -a "$log" >&2
    set -m
    "${@:2}" < /dev/null >> "$log" 2>&1 9<&- &
    running=$!
    set +m
    wait "$running" || status=$?
    running=
    [ $status -ne 0 ] || return 0
    tail -n 40 "$log" >&2
    refuse "$1 has failed; see $log"
}

prepare() {
    local debian
    mkdir -p "$work"/{source,out/{files,contents,root}} "$cache"
    printf '[storage]\ndriver = "overlay"\nrunroot = "%s"\ngraphroot = "%s"\n' "$state" "$work/storage" > "$CONTAINERS_STORAGE_CONF"
    git -C "$source" archive "$commit" | tar -x --no-same-permissions -C "$work/source"
    for debian in 12 13; do
        if [ -n "${BASES:-}" ]; then
            podman import "$BASES/debian-$debian.tar" "localhost/debian:$debian"
        else
            podman pull "debian:$debian"
            podman tag "debian:$debian" "localhost/debian:$debian"
        fi
    done
}

build_on() {
    local caching=(-v "$cache:/cache") shared
    if [ -n "${SHARE_CACHE:-}" ] && [ "$(. /etc/os-release && echo "$ID ${VERSION_ID:-}")" = "debian $1" ]; then
        shared=$(ccache --get-config cache_dir)
        mkdir -p "$shared"
        # Only this machine's own limit may remove files from its cache.
        caching=(-v "$shared:/cache" -e CCACHE_MAXSIZE=0 -e CCACHE_DEPEND -e DEB_CFLAGS_APPEND -e LANG -e 'LC_*')
    fi
    podman run --rm --network host --security-opt label=disable -v "$work/source:/source:ro" -v "$work/out:/out" \
        "${caching[@]}" -e CCACHE_DIR=/cache -e "PACKAGE_VERSION=$version" \
        "localhost/debian:$1" /source/examples/release/build.sh "$label" "$processor"
}

make_image() {
    local names=(localhost/topicfs:{"$label",latest})
    sed '/^FROM scratch/,$!d' "$work/source/examples/container/Containerfile" > "$work/out/root/Containerfile"
    podman build --layers=false --build-context "root=$work/out/root" -t "${names[0]}" -t "${names[1]}" \
        --label "org.opencontainers.image.version=$version" --label "org.opencontainers.image.revision=$commit" "$work/out/root"
    # Debian 12's podman cannot load it if it is compressed with gzip.
    podman save -q "${names[@]}" > "$files/topicfs-$label-image-$processor.tar"
    podman rmi "${names[@]}" # The trial must load it from the file.
}

write_lists() {
    cd "$files"
    {
        echo "# Installing topicfs $version"
        awk '/^## / { wanted = $0 == "## From a release"; next } wanted' "$work/source/examples/install.md" |
            sed -E 's/^###/##/; s/\[([^]]*)\]\([^)]*\)/\1/g'
    } > INSTALL.md
    {
        echo "topicfs $version for $processor, from commit $commit. Its own licence is the Apache License 2.0."
        echo "Below each other package are the licences of its Debian source. Some cover only files that are not in the release."
        cat "$work"/out/contents/*
    } > "CONTENTS-$processor.txt"
    sha256sum -- * > ../sums
    mv ../sums "SHA256SUMS-$processor"
}

tag='' running=''
if [ "${1:-}" = --tag ] && [ -n "${2:-}" ]; then
    tag=$2
    shift 2
fi
[[ $# -le 1 && ${1:-} != -* ]] || refuse "usage: release.sh [--tag TAG] [DIRECTORY]"
case $(uname -m) in
x86_64) processor=x86-64 ;;
aarch64) processor=arm64 ;;
*) refuse "$(uname -m) is not supported" ;;
esac
check_commit
check_machine
label=${version/[~+]/-} # The tag of an image can hold neither.
output=$(realpath -m "${1:-$source/build-releases/$label}")
[[ $output != *[:,\"\\]* ]] || refuse "podman cannot use a path with one of :,\"\\ such as $output"
work=$output.unfinished files=$output.unfinished/out/files log=$output.log
cache=${XDG_CACHE_HOME:-$HOME/.cache}/topicfs-release
# With storage of its own, podman neither uses nor replaces this machine's images. It allows only a short path for its state.
export CONTAINERS_STORAGE_CONF=$work/storage.conf
state=/run/topicfs-release-$(sha256sum <<< "$output" | cut -c 1-16)

[ ! -e "$output" ] || refuse "$output exists already: remove it, or name another directory"
mkdir -p "${output%/*}/"
exec 9>> "$log"
flock -n 9 || refuse "another run is making $output"
: > "$log"
trap clean_up EXIT
trap 'refuse "interrupted; no release is made"' INT TERM HUP
remove_work

step "preparing $version for $processor" prepare
step 'building on Debian 12' build_on 12
step 'building on Debian 13' build_on 13
step 'making the image' make_image
step 'writing the lists and the checksums' write_lists
for kind in debian12 debian13 archive image; do
    step "trying the files ($kind)" "$work/source/examples/release/try.sh" $kind "$files" "$work/$kind"
done
sync "$files"/*
mv -T "$files" "$output"
echo "$output"
