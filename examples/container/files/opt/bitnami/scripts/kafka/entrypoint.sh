#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Compose files for bitnami/kafka put this before their command.
exec "$@"
