# SPDX-License-Identifier: Apache-2.0
# Apicurio Registry, in memory, as a reference for Confluent's REST API.

apicurio_version=2.3.1.Final
# shellcheck disable=SC2034 # For the scripts that read this one.
apicurio_path=/apis/ccompat/v6

# apicurio_fetch DIRECTORY
apicurio_fetch() {
    (cd "$1" && mvn -q -B dependency:copy -DoutputDirectory=. \
        "-Dartifact=io.apicurio:apicurio-registry-app:$apicurio_version:tar.gz:all" && tar -xf ./*.tar.gz && rm ./*.tar.gz)
}

# apicurio_run DIRECTORY PORT: replaces the calling shell.
apicurio_run() {
    exec java -Dquarkus.http.host=127.0.0.1 "-Dquarkus.http.port=$2" -jar "$1"/apicurio-*-runner.jar
}
