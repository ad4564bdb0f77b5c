#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# GitHub's workflow passes actionlint, and runs the same command as any other CI. Contributors find their page and the licence.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/clients/cache.sh"

package=actionlint=1.7.12
fetch_actionlint() { micromamba create -q -y -p "$1/environment" --override-channels -c conda-forge "$package"; }
actionlint=$(cache_for actionlint <(echo "$package"))
[ -e "$actionlint/.complete" ] || needs micromamba
prepare "$actionlint" fetch_actionlint

check 'the workflows pass actionlint' "$actionlint/environment/bin/actionlint" "$source_root"/.github/workflows/*.yml
check 'one runs .ci/run' grep -qx ' *- run: \.ci/run' "$source_root/.github/workflows/ci.yml"
check 'one makes the release of a tag' grep -qF 'examples/release.sh --tag' "$source_root/.github/workflows/release.yml"
check 'and its draft waits for the tests' grep -qzP '(?s)\n  test:\n +uses: \./\.github/workflows/ci\.yml\n.*\n  draft:\n +needs: \[test, ' \
    "$source_root/.github/workflows/release.yml"
check "GitHub's page for contributors points to ours" grep -qF '(../tests/README.md)' "$source_root/.github/CONTRIBUTING.md"
check 'the README names the licence' grep -qF 'Apache License 2.0' "$source_root/README.md"
check "and the repository has the licence's text" cmp /usr/share/common-licenses/Apache-2.0 "$source_root/.github/LICENSE"
finish
