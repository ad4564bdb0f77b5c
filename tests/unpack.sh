#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks Debian packages with their dependencies: unpack.sh DIRECTORY ARCHITECTURE PACKAGE...
# The architecture `native` leaves out the dependencies that this machine has. Any other, such as arm64, gets them all.
# The machine's own packages, package lists and services stay as they are.
set -euo pipefail

state=$1/.apt
options=(-qq -y -o "Dir::State::Lists=$state/lists" -o "Dir::Cache=$state" -o Debug::NoLocking=true -o APT::Sandbox::User=root)
[ "$2" = native ] || options+=(-o "APT::Architecture=$2" -o "APT::Architectures=$2" -o "Dir::State::Status=$state/status")
mkdir -p "$state"/{lists,archives}/partial
touch "$state/status"
apt-get "${options[@]}" update
apt-get "${options[@]}" install --download-only --reinstall --no-install-recommends "${@:3}"
for package in "$state"/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x -C "$1" --keep-directory-symlink --exclude=./usr/share/{doc,man,locale}
done
rm -r "$state"
