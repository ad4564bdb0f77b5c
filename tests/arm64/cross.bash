# SPDX-License-Identifier: Apache-2.0
# Compiles for ARM64 into build-arm64, with a compiler and libraries in the tests' cache. Read it after the harness.
#
#   cross_configure          sets $BUILD up. $SYSROOT has the libraries, where the programs find them by themselves
#   cross_build TARGET...    ends the test if they do not build

# shellcheck source=../clients/cache.sh
. "${source_root:?}/tests/clients/cache.sh"

BUILD=$source_root/build-arm64
backports=
! grep -qx VERSION_CODENAME=bookworm /etc/os-release || backports=/bookworm-backports

cross_libraries() {
    sed -n '/^build_packages=/,/)/p' "$source_root/examples/install_packages.sh" | grep -oE '[a-z0-9-]+-dev' | sed "s|^libraft-dev|&$backports|"
    echo libcmocka-dev
}

make_sysroot() {
    local link
    mkdir -p "$1/usr/lib" && ln -s usr/lib "$1/lib" || return
    # shellcheck disable=SC2046 # Each word is a package.
    "$source_root/tests/unpack.sh" "$1" arm64 $(cross_libraries) && "$source_root/tests/unpack.sh" "$1" native g++-aarch64-linux-gnu || return
    # An absolute link would lead into this machine's own files.
    find "$1/usr/lib" -lname '/*' | while read -r link; do ln -sfn "$1$(readlink "$link")" "$link"; done
}

cross_file() {
    local libraries=$SYSROOT/usr/lib/aarch64-linux-gnu
    cat << INI
[binaries]
c = ['ccache', 'aarch64-linux-gnu-gcc', '--sysroot=$SYSROOT']
pkgconfig = 'pkg-config'
exe_wrapper = 'qemu-aarch64'
[properties]
sys_root = '$SYSROOT'
pkg_config_libdir = ['$libraries/pkgconfig', '$SYSROOT/usr/share/pkgconfig']
[built-in options]
# Without the optimiser, qemu takes more time than the compiler saves.
optimization = '1'
debug = false
c_link_args = ['-B/usr/libexec/mold', '-Wl,--dynamic-linker=$libraries/ld-linux-aarch64.so.1,--disable-new-dtags,-rpath=$libraries']
INI
}

cross_step() {
    unset CC_LD # tests/run.sh names mold there, and a cross compiler then looks for it under another name.
    LD_LIBRARY_PATH=$SYSROOT/usr/lib/x86_64-linux-gnu PATH=$PATH:$SYSROOT/usr/bin \
        CCACHE_DEPEND=1 CCACHE_BASEDIR=$source_root CCACHE_NOHASHDIR=1 "$@" >> "$TEST_DIR/build.log" 2>&1 && return
    tail -n 30 "$TEST_DIR/build.log"
    fail "the build for ARM64 passes $1"
    finish
}

cross_configure() {
    needs apt-get ccache meson mold qemu-aarch64
    SYSROOT=$(cache_for arm64 /etc/os-release <(cross_libraries))
    prepare "$SYSROOT" make_sysroot
    if [ ! -e "$BUILD/build.ninja" ] || ! cmp -s "$BUILD/cross.ini" <(cross_file); then
        rm -rf "$BUILD" && mkdir "$BUILD" && cross_file > "$BUILD/cross.ini"
        cross_step meson setup "$BUILD" "$source_root" --cross-file "$source_root/examples/container/aarch64.ini" --cross-file "$BUILD/cross.ini"
    fi
    cross_build build.ninja
}

cross_build() {
    cross_step ninja -C "$BUILD" "$@"
}
