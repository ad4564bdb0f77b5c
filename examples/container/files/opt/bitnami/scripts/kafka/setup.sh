#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Compose files for bitnami/kafka run this before run.sh. The node reads and checks its variables itself.
