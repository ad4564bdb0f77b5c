# SPDX-License-Identifier: Apache-2.0
# The quickstart, the tests' build-gcc and the tests' package have these flags, so ccache compiles each file once for all.
# Source it at the top of the checkout. It needs dpkg-buildflags.
# shellcheck shell=bash

export CCACHE_DEPEND=1 # A file that is not in the cache is preprocessed once, not twice.
export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
export DEB_CFLAGS_APPEND='-g1 -Wformat=2' # Debian's -Wformat would lower our level.
# As in debian/rules. They include -O2.
PACKAGE_FLAGS=$(for kind in CFLAGS CPPFLAGS; do DEB_BUILD_MAINT_OPTIONS=hardening=+all,-fortify dpkg-buildflags --get $kind; done | xargs)
# shellcheck disable=SC2034 # The callers give them to `meson setup`.
shared_options=(-Doptimization=plain -Dc_args="$PACKAGE_FLAGS")
