# SPDX-License-Identifier: Apache-2.0
# The jars of Apache Kafka in java/pom.xml, fetched once. Sets $jars.
# shellcheck disable=SC2154 # The test sets suite_dir.

fetch_jars() {
    mvn -q -B -f "$suite_dir/java/pom.xml" dependency:copy-dependencies -DoutputDirectory="$1"
}

prepare_java() {
    local version
    needs java javac mvn
    version=$(sed -n 's/.*kafka-tools.*<version>\(.*\)<.version>.*/\1/p' "$suite_dir/java/pom.xml")
    jars=$HOME/.cache/kafka-$version # Where others on this machine keep the same jars.
    [ ! -e "$jars/.complete" ] || ! ls "$jars"/{connect-file,kafka-streams}-*.jar > /dev/null 2>&1 || return 0
    jars=$(cache_for java "$suite_dir/java/pom.xml")
    prepare "$jars" fetch_jars
}

fetch_older_jars() {
    mvn -q -B -f "$suite_dir/java/older.xml" dependency:copy-dependencies -DoutputDirectory="$1"
}

# Exports $OLDER_JARS, which has the client, Kafka Streams and MirrorMaker of an older release.
prepare_older_java() {
    OLDER_JARS=$(cache_for java-older "$suite_dir/java/older.xml")
    export OLDER_JARS
    prepare "$OLDER_JARS" fetch_older_jars
}
