#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/release.sh makes a tagged release of this tree, whose image and archive pass the tests of their kinds.
#   BASES=DIRECTORY   as for release.sh       KEEP=DIRECTORY   a new directory for the release, which stays
limit_seconds=5400
. "$(dirname "$0")/../container/engine.sh"
. "$source_root/tests/container/steps.bash"
needs ccache debootstrap git kcat
[ -e "$source_root/.git" ] || skip_all "$TEST_NAME: this checkout lacks the history that a clone needs"

checkout=$TEST_DIR/checkout release=${KEEP:-$TEST_DIR/release}
version=$("$source_root/examples/release/version.sh")
version=${version%[~+]git*}

tag_copy() {
    git clone -q --no-tags "$source_root" "$checkout" &&
        git -C "$source_root" diff --binary HEAD | git -C "$checkout" apply --index --allow-empty &&
        git -C "$checkout" -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m release &&
        git -C "$checkout" tag "v$version"
}

# Prints the part of the list that describes file $1.
contents_of() {
    awk -v name="$1" '/^== / { wanted = $2 == name } wanted' CONTENTS-*
}

listed_files() {
    contents_of "$1" | awk 'files && NF { print $1 } /^Files/ { files = 1 }' | sort
}

# Prints the files in the tar archive on standard input.
packed_files() {
    tar -t | sed '/\/$/d; s|^\./||' | sort
}

if [ -z "${BASES:-}" ]; then
    export BASES=$TEST_DIR
    for debian in 12 13; do
        step "a Debian $debian is made" outside "$source_root/examples/container/base.sh" $debian "$BASES/debian-$debian.tar"
    done
fi
step 'a copy of the tree is tagged' tag_copy
SHARE_CACHE=1 step 'the release is made, and passes its trials' outside "$checkout/examples/release.sh" --tag "v$version" "$release"
check_empty "it leaves this machine's images alone" podman images -q
check 'and no work behind' test ! -e "$release.unfinished"

cd "$release" || exit 1
archive=$(echo topicfs-"$version"-linux-*) image=$(echo topicfs-"$version"-image-*)
check_equal 'ten files have their checksums, and no other is there' '10 11' \
    "$(sha256sum --check SHA256SUMS-* | grep -c ': OK$') $(find . -type f | wc -l)"
for system in 12:bookworm 13:trixie; do
    for file in topicfs{,-dbgsym}_"$version"_debian"${system%:*}"_*.deb; do
        check_equal "$file has the bare version" "$version-1~${system#*:}" "$(dpkg-deb -f "$file" Version)"
        check_equal 'and the listed files' "$(dpkg-deb --fsys-tarfile "$file" | packed_files)" "$(listed_files "$file")"
    done
done
for file in "$archive" topicfs-*-symbols-*; do
    check_equal "$file has the listed files" "$(zcat "$file" | packed_files)" "$(listed_files "$file")"
done
layer=$(tar -xOf "$image" manifest.json | jq -r '.[0].Layers[]')
check_equal "$image has the listed files" "$(tar -xOf "$image" "$layer" | packed_files)" "$(listed_files "$image")"
for file in "$archive" "$image"; do
    check "$file is listed with OpenSSL's version and licence" grep -qzP '  libssl3\S* 3\..*\n.*Apache-2\.0' <(contents_of "$file")
    check "and with libraft's" grep -qzP '  libraft-dev \d.*\n.*LGPL' <(contents_of "$file")
done
sources=$(echo topicfs-"$version"-sources-*)
check_equal "$sources has the listed files" "$(packed_files < "$sources")" "$(listed_files "$sources")"
for file in "$archive" "$image"; do
    check_empty "and the source of each package in $file" grep -vxFf <(packed_files < "$sources") \
        <(contents_of "$file" | sed -nE '/^  (libprotobuf|libsnappy|uthash)-dev /d; s|.*\(source: (\S+) ([0-9]+:)?(\S+)\)$|topicfs-sources/\1_\3.dsc|p')
done
check_empty 'each bundled package has a named licence' grep -B 1 'see its copyright file' CONTENTS-*

export IMAGE_FILE=$release/$image
make_image
check 'the image has the version as a tag' podman image exists "$IMAGE:$version"
check_built_image
# Debian 13's libfuse runs mount(8) and umount(8). Debian 12's does not.
run_inner 'the image' mount
run_inner 'the archive' archive "$release/$archive"
finish
