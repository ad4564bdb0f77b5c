# SPDX-License-Identifier: Apache-2.0
# Finds a field of a generated event or of the state. A JSON parser would take most of the test's time.
function field(name,    rest) {
    rest = substr($0, index($0, "\"" name "\":") + length(name) + 3)
    match(rest, /[^",}]+/)
    return substr(rest, RSTART, RLENGTH)
}
