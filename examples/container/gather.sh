#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Gathers the programs of a build and all that they need: gather.sh BUILD DIRECTORY [PROGRAM...]
#   DIRECTORY/bin          the programs of the meson build directory BUILD, and each PROGRAM of this system
#   DIRECTORY/lib          their shared libraries and the loader; in TRIPLET/gconv, the encodings of `topicfs load`
#   DIRECTORY/share        ca-certificates.crt and zoneinfo; in doc/, the licence and the version of each Debian package that a file came from
# The image (root.sh) and the archive (pack.sh) both start from this. Nothing gathered is run, so BUILD may be
# for another processor.
set -euo pipefail
umask 022

refuse() {
    echo "gather.sh: $*" >&2
    exit 1
}

# They keep their symbols, which a crash report needs.
copy_own_programs() {
    local program
    for program in "$build"/broker/daemon/topicfs*; do
        [[ ! -f $program || ! -x $program ]] || install -m 755 "$program" "$directory/bin/"
    done
}

# Copies file $1 of this system into the folder $2.
copy_system_file() {
    [ -e "$1" ] || refuse "$1 is missing: run examples/install_packages.sh image"
    install -m 755 "$1" "$directory/$2/"
    copied+=("*/${1#/usr/}") # Debian 12 lists some of them without /usr.
}

# Copies the libraries that these files name, and those that the libraries name.
copy_libraries_of() {
    local name new=()
    for name in $(readelf -d "$@" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | sort -u); do
        [ ! -e "$directory/lib/$name" ] || continue
        copy_system_file "/usr/lib/$triplet/$name" lib
        new+=("$directory/lib/$name")
    done
    [ ${#new[@]} -eq 0 ] || copy_libraries_of "${new[@]}"
}

# iconv(3) loads a module for each encoding. These are Unicode, ISO 8859 and the code pages of Windows, with a few of DOS
# and the Mac. The list of names stays whole: in the archive it keeps the C library from loading a module of the host.
copy_encodings() {
    local from=/usr/lib/$triplet/gconv module
    mkdir -p "$directory/lib/$triplet/gconv"
    for module in "$from"/{UTF-16,UTF-32,ISO8859-*,CP125?,IBM874,CP932,SJIS,GBK,GB18030,BIG5,UHC,libKSC,IBM437,IBM850,MACINTOSH}.so; do
        copy_system_file "$module" "lib/$triplet/gconv"
    done
    grep -hE '^(alias|module)' "$from"/gconv-modules{,.d/*.conf} > "$directory/lib/$triplet/gconv/gconv-modules"
}

# Copyright files refer to the full texts of common licences by name.
copy_licences() {
    local packages package text
    mapfile -t packages < <(dpkg-query -S "${copied[@]}" | sed '/^diversion /d; s/: .*//' | sort -u)
    [ ${#packages[@]} -gt 0 ] || refuse "dpkg knows none of the copied files"
    for package in "${packages[@]%%:*}"; do
        # Small systems delete /usr/share/doc.
        [ -e "/usr/share/doc/$package/copyright" ] || refuse "the licence of $package is missing: reinstall the package"
        install -D -m 644 "/usr/share/doc/$package/copyright" "$directory/share/doc/$package/copyright"
    done
    install -D -m 644 "$(dirname "$0")/../debian/copyright" "$directory/share/doc/topicfs/copyright"
    install -m 644 /usr/share/common-licenses/Apache-2.0 "$directory/share/doc/topicfs/LICENSE"
    mkdir "$directory/share/common-licenses"
    for text in /usr/share/common-licenses/*; do
        grep -rqF "${text##*/}" "$directory/share/doc" || continue
        cp "$(realpath "$text")" "$directory/share/common-licenses/"
        [ ! -L "$text" ] || cp -P "$text" "$directory/share/common-licenses/"
    done
    # shellcheck disable=SC2016 # The fields of dpkg-query.
    dpkg-query -W -f '${Package} ${Version}, from the Debian source package ${source:Package} ${source:Version}\n' \
        "${packages[@]}" > "$directory/share/doc/packages"
}

[ $# -ge 2 ] || refuse "usage: gather.sh BUILD DIRECTORY [PROGRAM...]"
build=$1 directory=$2
shift 2
copied=()
export LC_ALL=C
[ -x "$build/broker/daemon/topicfs" ] || refuse "$build has no broker/daemon/topicfs: build it first"
case $(readelf -h "$build/broker/daemon/topicfs") in
*X86-64*) triplet=x86_64-linux-gnu ;;
*AArch64*) triplet=aarch64-linux-gnu ;;
*) refuse "$build is neither for x86-64 nor for arm64" ;;
esac

mkdir -p "$directory"/{bin,lib,share}
copy_own_programs
for program; do copy_system_file "/usr/bin/$program" bin; done
# The C library loads these by name: the unwinder, the module for "compat" in nsswitch.conf, and parts of itself that
# the host's own NSS modules ask for. Those parts must be of the same version as the rest.
for library in libgcc_s.so.1 libnss_compat.so.2 libpthread.so.0 libdl.so.2 librt.so.1 libresolv.so.2 libutil.so.1; do
    copy_system_file "/usr/lib/$triplet/$library" lib
done
# broker/http/client/libraries.c and broker/secure/gss_library.c load these by name.
for library in libcurl.so.4 libexpat.so.1 libgssapi_krb5.so.2; do copy_system_file "/usr/lib/$triplet/$library" lib; done
copy_libraries_of "$directory"/{bin,lib}/*
copy_encodings
# Debian's own list: the machine that builds may trust more.
awk 1 /usr/share/ca-certificates/mozilla/*.crt > "$directory/share/ca-certificates.crt"
copied+=(/usr/share/ca-certificates/mozilla)
# The installed directory also has copies with leap seconds, and a link to this machine's own zone.
[ -e /usr/share/zoneinfo/tzdata.zi ] || refuse "tzdata is missing: run examples/install_packages.sh image"
/usr/sbin/zic -b slim -d "$directory/share/zoneinfo" /usr/share/zoneinfo/tzdata.zi
copied+=(/usr/share/zoneinfo/tzdata.zi)
copy_licences
