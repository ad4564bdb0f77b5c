# SPDX-License-Identifier: Apache-2.0
"""The settings of clients for the site that $BROKERS names. $AUTHORITY has signed its certificates."""
import os


def kafka_login(user: str, password: str) -> dict[str, object]:
    return {"bootstrap.servers": os.environ["BROKERS"], "security.protocol": "SASL_SSL",
            "ssl.ca.location": os.environ["AUTHORITY"], "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": user, "sasl.password": password}
