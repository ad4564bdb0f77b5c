#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the Debian packages that topicfs needs: install_packages.sh [build|cache|package|test|image [PROCESSOR]|engine]
#   build    what compiles and runs it (default)
#   cache    that, and what lets tests/run.sh reuse the quickstart's build
#   package  that, and what examples/package.sh uses      test  that, and what tests/run.sh uses
#   image    that, and what goes into the image and the archive; to cross-compile, for aarch64 or x86_64
#   engine   on any distribution: podman, unless podman or docker is there, and fusermount3
# Debian 12 or 13, as root or through sudo. Does nothing, and needs no network, when all is there.
set -euo pipefail

# Everything older can lose a committed entry of the metadata log.
raft_minimum=0.22.1
# The Go clients need a newer compiler than Debian 12's own.
go_minimum=1.23

build_packages=(gcc g++ libc6-dev meson ninja-build pkgconf python3 fuse3 libfuse3-dev libuv1-dev
    libraft-dev libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libssl-dev libpcre2-dev libseccomp-dev
    libcurl4-openssl-dev libexpat1-dev libevent-dev libprotobuf-dev libprotoc-dev librdkafka-dev uthash-dev libisal-dev jq kcat procps tzdata)
image_packages=(binutils busybox ca-certificates curl netcat-openbsd tzdata)
package_packages=(build-essential debhelper go-md2man)
# Tests start these by themselves: they are installed without being started, now or at boot.
service_packages=(krb5-kdc krb5-admin-server logrotate logtail nginx postgresql prometheus rsyslog)
# The tests of upgrades build earlier releases, which need these too.
release_packages=(libjansson-dev)
test_packages=(attr bc bsdutils btrfs-progs bubblewrap busybox ca-certificates ccache chromium clang clang-tidy-19 curl e2fsprogs xfsprogs git
    inotify-tools iproute2 less lintian libcmocka-dev libfaketime libnss-systemd llvm lsof make mold mypy nftables patch procps
    protobuf-compiler pyflakes3 python3-protobuf python3-venv python3-watchdog python3-yaml rsync rust-coreutils shellcheck strace tar util-linux vde-switch
    vde-wirefilter vim zsh zstd libsasl2-modules-gssapi-mit python3-gssapi
    aardvark-dns catatonit debootstrap dnsmasq-base docker-compose iptables libzookeeper-java netavark netcat-openbsd podman qemu-user runc
    "${service_packages[@]}" "${release_packages[@]}")

refuse() {
    echo "install_packages.sh: $*" >&2
    exit 1
}

# Fills $installed with the version of each NAME and NAME:ARCHITECTURE. Every query reads dpkg's whole database.
read_installed() {
    local status name architecture version
    declare -gA installed=()
    while read -r status name architecture version; do
        [ "$status" != installed ] || installed+=(["$name"]=$version ["$name:$architecture"]=$version)
    done <<< "$(dpkg-query -W -f '${db:Status-Status} ${Package} ${Architecture} ${Version}\n')"
}

# True where package $1 is installed, at version $2 or newer when that is given.
is_installed() {
    local version=${installed[$1]:-}
    [ -n "$version" ] || return 1
    [ -z "${2:-}" ] || dpkg --compare-versions "$version" ge "$2"
}

# True where apt knows a version of package $1 that it can install.
is_offered() {
    [ -n "$(apt-cache policy "$1" 2> /dev/null | sed -n 's/^  Candidate: [^(]/&/p')" ]
}

# The releases (one a line, "VERSION SUITE") in which apt finds package $1.
releases_of() {
    apt-cache madison "$1" 2> /dev/null | awk -F'|' '{ split($3, place, " "); sub("/.*", "", place[2]);
        gsub(" ", "", $2); print $2, place[2] }'
}

# Programs that may have come from elsewhere (a newer Go or Node.js): a package only where they lack.
has_go() {
    local version
    version=$(GOTOOLCHAIN=local go version 2> /dev/null | sed -n 's/^go version go\([0-9.]*\).*/\1/p')
    [ -n "$version" ] && dpkg --compare-versions "$version" ge "$go_minimum"
}

# Prints what is missing, a package a line. Packages that only some releases or processors have are asked of apt.
missing_packages() {
    local package wanted=("${build_packages[@]}") clang_version
    read_installed
    case $purpose in
    cache) wanted+=(ccache dpkg-dev) ;;
    image) wanted+=("${image_packages[@]}") ;;
    package) wanted+=("${package_packages[@]}") ;;
    test) wanted+=("${package_packages[@]}" "${test_packages[@]}") ;;
    esac
    for package in "${wanted[@]}"; do
        case ${foreign:+$package} in
        gcc | g++) package=$package-${processor/_/-}-linux-gnu ;;
        lib*-dev | zlib1g-dev | pkgconf | curl | kcat) package+=:$foreign ;;
        esac
        case $package in
        libraft-dev*) is_installed "$package" "$raft_minimum" || echo "$package" ;;
        *) is_installed "$package" || echo "$package" ;;
        esac
    done
    [ "$purpose" = test ] || return 0
    clang_version=$(apt-cache depends clang 2> /dev/null | sed -n 's/^  Depends: clang-\([0-9]*\)$/\1/p')
    for package in clang-format-14 user-mode-linux ${clang_version:+"libclang-rt-$clang_version-dev"}; do
        is_installed "$package" || ! is_offered "$package" || echo "$package"
    done
    command -v javac > /dev/null || echo default-jdk-headless
    command -v mvn > /dev/null || echo maven
    command -v node > /dev/null || echo nodejs
    command -v npm > /dev/null || echo npm
    has_go || echo golang-go
}

# Prints the machine's own entries for suite $1, "URI|SIGNED-BY|COMPONENTS" a line, from both formats.
own_sources() {
    local files=()
    for file in /etc/apt/sources.list.d/*.sources; do [ ! -e "$file" ] || files+=("$file"); done
    [ ${#files[@]} -eq 0 ] || awk -v suite="$1" '
        function flush_entry() {
            if ((" " types " ") ~ " deb " && index(" " suites " ", " " suite " ") && enabled != "no")
                print uris "|" signed "|" components
            types = suites = uris = signed = components = enabled = ""
        }
        FNR == 1 || /^[ \t]*$/ { flush_entry() }
        /^#/ { next }
        { value = $0; sub("^[^:]*:[ \t]*", "", value) }
        tolower($1) == "types:" { types = value }
        tolower($1) == "suites:" { suites = value }
        tolower($1) == "uris:" { uris = value }
        tolower($1) == "components:" { components = value }
        tolower($1) == "signed-by:" { signed = value }
        tolower($1) == "enabled:" { enabled = tolower(value) }
        END { flush_entry() }' "${files[@]}"
    files=()
    for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list; do
        [ ! -e "$file" ] || files+=("$file")
    done
    [ ${#files[@]} -eq 0 ] || awk -v suite="$1" '
        $1 == "deb" {
            signed = ""
            if (match($0, /\[[^]]*\]/)) {
                options = substr($0, RSTART + 1, RLENGTH - 2)
                if (match(options, /signed-by=[^ ]*/))
                    signed = substr(options, RSTART + 10, RLENGTH - 10)
                sub(/\[[^]]*\]/, "")
            }
            if ($3 == suite) {
                components = $4
                for (i = 5; i <= NF; i++) components = components " " $i
                print $2 "|" signed "|" components
            }
        }' "${files[@]}"
}

# Debian 12 has a new enough libraft only in its backports: adds them from where this machine already
# gets Debian itself, so that a mirror or a proxy stays in use.
add_backports() {
    local codename=$1 uris='' signed='' entry
    entry=/etc/apt/sources.list.d/topicfs-backports.sources
    [ ! -e "$entry" ] || return 0
    IFS='|' read -r uris signed _ < <(own_sources "$codename") || true
    [ -n "$uris" ] || refuse "no apt source for $codename to derive $codename-backports from"
    {
        echo "# Added by topicfs (examples/install_packages.sh) for libraft $raft_minimum or newer."
        echo "Types: deb"
        echo "URIs: $uris"
        echo "Suites: $codename-backports"
        echo "Components: main"
        [ -z "$signed" ] || echo "Signed-By: $signed"
    } | as_root dd of="$entry" status=none
    update_lists
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# Runs apt-get quietly; what it printed is shown only when it failed.
run_apt() {
    local output
    output=$(mktemp)
    if ! as_root env DEBIAN_FRONTEND=noninteractive apt-get -y -qq \
        -o DPkg::Lock::Timeout=300 "$@" > "$output" 2>&1; then
        cat "$output" >&2
        rm -f "$output"
        refuse "apt-get $1 failed"
    fi
    rm -f "$output"
}

update_lists() {
    run_apt update
}

# Prints package $1 as apt should install it: from backports where the suite's own one is older than $2.
choose_release() {
    local candidate version suite
    candidate=$(apt-cache policy "$1" | sed -n 's/^  Candidate: //p')
    if dpkg --compare-versions "$candidate" ge "$2"; then
        echo "$1"
        return
    fi
    while read -r version suite; do
        if [ "$suite" = "$codename-backports" ] && dpkg --compare-versions "$version" ge "$2"; then
            echo "$1/$suite"
            return
        fi
    done < <(releases_of "$1")
    return 1
}

# All these distributions have the same names for the two packages.
install_engine() {
    local wanted=()
    command -v podman > /dev/null || command -v docker > /dev/null || wanted+=(podman)
    [ "$(id -u)" -eq 0 ] || command -v fusermount3 > /dev/null || wanted+=(fuse3)
    [ ${#wanted[@]} -gt 0 ] || return 0
    echo "install_packages.sh: installing ${wanted[*]}"
    if command -v apt-get > /dev/null; then
        update_lists
        run_apt install "${wanted[@]}"
    elif command -v dnf > /dev/null; then
        as_root dnf install -y "${wanted[@]}"
    elif command -v zypper > /dev/null; then
        as_root zypper --non-interactive install "${wanted[@]}"
    elif command -v pacman > /dev/null; then
        as_root pacman -S --needed --noconfirm "${wanted[@]}"
    elif command -v apk > /dev/null; then
        as_root apk add "${wanted[@]}"
    else
        refuse "no known package manager: install ${wanted[*]} by hand"
    fi
}

purpose=${1:-build} processor=${2:-}
case $purpose/$processor in
build/ | cache/ | package/ | test/ | image/) foreign= ;;
image/aarch64) foreign=arm64 ;;
image/x86_64) foreign=amd64 ;;
engine/) install_engine; exit ;;
*) refuse "usage: install_packages.sh [build|cache|package|test|image [aarch64|x86_64]|engine]" ;;
esac
codename=$(. /etc/os-release 2> /dev/null && echo "${ID:-}-${VERSION_CODENAME:-}")
case $codename in
debian-bookworm | debian-trixie) codename=${codename#debian-} ;;
*) refuse "needs Debian 12 (bookworm) or 13 (trixie), this is ${codename%-}. examples/archive.sh builds on any Linux" ;;
esac

missing=$(missing_packages)
[ -n "$missing" ] || exit 0
if [ "$(id -u)" -ne 0 ] && ! command -v sudo > /dev/null; then
    refuse "run as root or install sudo; missing: ${missing//$'\n'/ }"
fi

echo "install_packages.sh: installing $(wc -w <<< "$missing") packages"
[ -z "$foreign" ] || as_root dpkg --add-architecture "$foreign"
update_lists
install=()
for package in $(missing_packages); do
    case $package in
    libraft-dev*)
        choose_release "$package" "$raft_minimum" > /dev/null || add_backports "$codename"
        install+=("$(choose_release "$package" "$raft_minimum")") ||
            refuse "no libraft-dev $raft_minimum or newer in $codename and its backports"
        ;;
    golang-go)
        # Debian numbers this package like 2:1.23~2, which sorts before 2:1.23.
        choose_release "$package" "2:$go_minimum~" > /dev/null || add_backports "$codename"
        chosen=$(choose_release "$package" "2:$go_minimum~") || refuse "no Go $go_minimum or newer in $codename and its backports"
        install+=("$chosen")
        [ "$chosen" = "$package" ] || install+=("golang-src/${chosen#*/}")
        ;;
    *) install+=("$package") ;;
    esac
done
# A machine that has a policy for starting services keeps it.
policy=/usr/sbin/policy-rc.d
new_services=()
for package in "${service_packages[@]}"; do
    [[ " ${install[*]} " != *" $package "* ]] || new_services+=("$package")
done
if [ ${#new_services[@]} -gt 0 ] && [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" > /dev/null
    as_root chmod 755 "$policy"
    trap 'as_root rm -f "$policy"' EXIT
fi
run_apt install --no-install-recommends "${install[@]}"
for package in "${new_services[@]}"; do
    ! command -v systemctl > /dev/null || as_root systemctl disable "$package" > /dev/null 2>&1 || true
done

still=$(missing_packages)
[ -z "$still" ] || refuse "still missing after the installation: ${still//$'\n'/ }"
