# SPDX-License-Identifier: Apache-2.0
# Checks the manual as the package or the archive installs it in directory $1.
check_installed_pages() {
    check_equal 'it has every line of the manual' "$(cd "${source_root:?}/examples" && grep -rc '' manual | sort)" \
        "$(cd "$1" && grep -rc '' manual | sort)"
    check_empty 'none of its links is dead' python3 -B "$source_root/tests/readme/links.py" "$1"
    check 'a link to an example stays' grep -qF '](helm/topicfs/values.yaml)' "$1/kubernetes.md"
    check 'a link into the source names the file' grep -q 'tests/README.md. in the source' "$1/release.md"
}
