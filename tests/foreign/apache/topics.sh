# SPDX-License-Identifier: Apache-2.0
# Topics and settings against Apache Kafka, whose brokers lag behind its controller.
# shellcheck shell=bash
# shellcheck source=tests/foreign/topics.bash
. "$(dirname "${BASH_SOURCE[0]}")/../topics.bash"

check_topics 'Apache Kafka' "$APACHE" "mirror-$$"
