#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A release gets the source of each bundled package in exactly its version, or fails. apt is real, and its mirror is a directory.
. "$(dirname "$0")/../harness.sh"
needs apt-get dpkg-query

cd "$TEST_DIR" || exit 1
mkdir -p dpkg etc/{apt.conf,sources.list}.d archive/topicfs/share/doc image/usr/share/doc empty
export DPKG_ADMINDIR=$TEST_DIR/dpkg APT_CONFIG=$TEST_DIR/apt.conf
printf 'Dir::Etc "%s";\nDir::State::status "%s";\n' "$TEST_DIR/etc" "$DPKG_ADMINDIR/status" > apt.conf
# Debian's own images use the second format, and debootstrap writes the first.
echo "deb [trusted=yes] copy:$TEST_DIR/main ./" > etc/sources.list
printf 'Types: deb\nURIs: copy:%s\nSuites: ./\nTrusted: yes\n' "$TEST_DIR/security" > etc/sources.list.d/security.sources

# installed PACKAGE VERSION [FIELD...]
installed() {
    printf '%s\n' "Package: $1" "Version: $2" 'Status: install ok installed' 'Architecture: all' 'Maintainer: test' \
        'Description: test' "${@:3}" '' >> dpkg/status
}

# publish MIRROR SOURCE VERSION
publish() {
    local file
    mkdir -p "$1"
    {
        printf '%s\n' "Package: $2" "Binary: $2" "Version: $3" 'Directory: .' 'Checksums-Sha256:'
        for file in "$2_${3#*:}".{dsc,tar.xz}; do
            echo "$file" > "$1/$file"
            echo " $(sha256sum < "$1/$file" | cut -d ' ' -f 1) $(wc -c < "$1/$file") $file"
        done
        echo
    } >> "$1/Sources"
}

fetch() {
    rm -rf fetched
    "$source_root/examples/release/sources.sh" fetched "$@"
}

installed libraft-dev 0.22 'Source: raft'
installed libc6 2.41 'Source: glibc'
installed bash 5.2+b1 'Source: bash (5.2)'
installed busybox 1:1.37 'Built-Using: linux (= 6.12), musl (= 1.2)'
installed gcc 14
publish main raft 0.22
publish main glibc 2.40
publish security glibc 2.41
publish security glibc 2.42
publish main bash 5.2
publish main busybox 1:1.37
publish main linux 6.12
publish main musl 1.2
publish main gcc 14
echo 'libc6 2.41, from' > archive/topicfs/share/doc/packages
printf '%s 1, from\n' bash busybox libc6 > image/usr/share/doc/packages

check 'the sources are fetched' fetch archive image
check_equal 'those of libraft, the archive and the image, in the installed versions' \
    "$(printf '%s\n' {bash_5.2,busybox_1.37,glibc_2.41,linux_6.12,musl_1.2,raft_0.22}.{dsc,tar.xz})" "$(ls fetched)"
check_error 'a directory without a list is refused' 'empty has no list' fetch archive empty
echo changed > main/bash_5.2.tar.xz
check_error 'and so is a changed file' 'a source is missing' fetch image
sed -i 's/^Version: 2.41$/Version: 2.39/' dpkg/status
check_error 'and a version that the mirror lacks' 'a source is missing' fetch archive
echo 'unknown 1, from' > archive/topicfs/share/doc/packages
check_error 'and a package that is not installed' 'unknown' fetch archive
finish
