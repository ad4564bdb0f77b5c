#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One node of the chart with every optional part, on a real Kubernetes: logins, TLS, load balancers, topics, the
# registry, metrics, files for applications, and a backup that is restored.
limit_seconds=600
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=cluster.sh
. "$source_root/tests/kubernetes/cluster.sh"
needs kcat jq

namespace=values-$$ timeout=--timeout=$((60 * ${PATIENCE:-1}))s
service=topicfs.$namespace.svc
# shellcheck disable=SC2016 # The password must pass through shell, JAAS and properties.
password='a\b"$(LOGIN)`id`#='\'

kubectl() { inside kubectl -n "$namespace" "$@"; }
helm() { inside helm -n "$namespace" "$@"; }
in_node() { kubectl exec topicfs-0 -- "$@"; }
in_application() { kubectl exec application -- bash -c "$1"; }
logged() { "$@" >> commands.log; }
deploy() { logged helm upgrade --install topicfs "$source_root/examples/helm/topicfs" -f values.yaml "$timeout" "$@"; }
registry() { inside curl -sSf --cacert inner/ca.crt "https://$service:8081/$1" "${@:2}"; }
sees_files() { in_application "timeout $((60 * ${PATIENCE:-1})) sh -c 'until test -e /mnt/kafka/orders/0; do sleep 0.5; done'"; }

# Makes the Secret $1 with a certificate for the names $2, which is its own authority.
issue_certificate() {
    mkdir "$1"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj "/CN=$1" -addext "subjectAltName=$2" \
        -keyout "$1/tls.key" -out "$1/tls.crt" 2>> commands.log
    cp "$1"/{tls,ca}.crt
    logged kubectl create secret generic "$1" "--from-file=$1"
}

# The cluster has no load balancers. This gives Service $1 its own cluster address as that of one, and prints it.
provide_balancer() {
    local address
    address=$(kubectl get service "$1" -o 'jsonpath={.spec.clusterIP}')
    logged kubectl patch service "$1" --subresource status -p "status: {loadBalancer: {ingress: [{ip: $address, ipMode: Proxy}]}}"
    echo "$address"
}

TOPICFS=$(realpath "$TOPICFS")
cd "$TEST_DIR" || exit
use_cluster
require 'the image is made' load_image "$namespace" "${TOPICFS%/*}"
require 'the cluster has volumes' add_volumes 3
logged kubectl create namespace "$namespace"
logged kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
logged kubectl create secret generic logins "--from-literal=boss=$password" --from-literal=ann=$'secret\n'
logged kubectl create secret generic token "--from-literal=token=$(openssl rand -base64 32)"
issue_certificate inner "DNS:topicfs,DNS:$service,DNS:*.topicfs-nodes.$namespace.svc"
logged kubectl create -f - << YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backup}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
YAML
cat > values.yaml << YAML
nodes: 1
image: {tag: $namespace}
resources: {requests: {cpu: 10m, memory: 64Mi}}
token: {existingSecret: token}
logins: {existingSecret: logins, admin: boss}
tls: {existingSecret: inner}
external: {type: LoadBalancer, tlsSecret: outer}
backup: {existingClaim: backup}
prometheus: {enabled: true}
settings: {log.retention.ms: 604800000}
topics:
  - {name: orders, partitions: 2}
  - {name: my.table, config: {cleanup.policy: "compact,delete"}}
YAML

require 'the chart installs' deploy
balancer=$(provide_balancer topicfs-0-external)
issue_certificate outer "IP:$(provide_balancer topicfs-external),IP:$balancer"
require 'the Job makes the topics' logged kubectl wait "$timeout" --for=condition=Complete job -l topicfs/cluster=topicfs
check_equal "they have their own settings and the node's" 'compact,delete 604800000' \
    "$(in_node topicfs files cat my.table/.config/{cleanup.policy,retention.ms} | xargs)"
for host in topicfs localhost; do
    check "kafka-topics logs in at $host by itself" grep -qx orders <(in_node kafka-topics --bootstrap-server $host:9092 --list)
done
check_not 'the node has no account of Kubernetes' in_node test -e /etc/topicfs-account/token -o -e /run/secrets/kubernetes.io

helm get notes topicfs | sed -n '/^# Client files/,/^# End/p' | inside sh
check_equal "a client is told the node's load balancer" "$balancer:9094" "$(inside kcat -q -F kcat.conf -L -J | jq -r '.brokers[].name')"
check 'it writes with kcat.conf' inside kcat -q -F kcat.conf -P -t orders -p 0 <<< first
check_equal 'and reads with client.properties' first "$(inside "$TOPICFS" files -F client.properties cat orders/0)"
check_error 'another user needs a rule' 'authorization failed' \
    inside kcat -F kcat.conf -X sasl.username=ann -X sasl.password=secret -C -e -t orders
check_error 'the registry needs a login' 401 registry subjects
check 'and takes a schema with one' logged registry subjects/orders-value/versions -u "boss:$password" --json '{"schema": "\"string\""}'
check 'other hosts get the metrics' grep -q ^topicfs_healthy <(inside curl -sSf "http://$service:9644/metrics")

logged kubectl label --overwrite namespace "$namespace" pod-security.kubernetes.io/enforce=privileged
in_node topicfs files write .acls 'TOPIC PREFIXED orders ALLOW ALL * User:ann'
sed -i 's/partitions: 2/partitions: 3, config: {cleanup.policy: delete, retention.ms: 86400000}/' values.yaml
require 'an upgrade changes a topic and adds the files' deploy --set files.enabled=true,files.user=ann --wait --wait-for-jobs
check 'the topic has changed' grep -q 'PartitionCount: 3.*retention.ms=86400000' <(in_node kafka-topics --describe --topic orders)
logged kubectl create -f - << YAML
apiVersion: v1
kind: Pod
metadata: {name: application}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: topics, hostPath: {path: /run/topicfs/$namespace/topicfs, type: Directory}}]
  containers:
    - name: application
      image: localhost/topicfs:$namespace
      command: [sleep, "3600"]
      securityContext: {capabilities: {drop: [ALL]}}
      volumeMounts: [{name: topics, mountPath: /mnt, mountPropagation: HostToContainer}]
YAML
require 'an application starts' logged kubectl wait "$timeout" --for=condition=Ready pod/application
require 'and sees the files' sees_files
check_equal "it sees only the topics of files.user" orders "$(in_application 'ls /mnt/kafka')"
check 'it appends' in_application 'echo second >> /mnt/kafka/orders/0'
check 'and reads schemas' in_application 'grep -q string /mnt/kafka/.schemas/orders-value/latest'
logged kubectl delete pod -l app.kubernetes.io/component=files
check "the files return after the DaemonSet's pod is replaced" sees_files
logged kubectl wait "$timeout" --for=condition=Ready pod -l app.kubernetes.io/component=files
container=$(kubectl get pod -l app.kubernetes.io/component=files -o 'jsonpath={.items[0].status.containerStatuses[0].containerID}')
check 'the mount is killed' inside ctr -n k8s.io tasks kill -s KILL "${container##*/}"
check 'it restarts' logged kubectl wait "$timeout" '--for=jsonpath={.status.containerStatuses[0].restartCount}=1' pod -l app.kubernetes.io/component=files
sees_files
check_equal 'and the application reads from the next one' 'first second' "$(in_application 'xargs < /mnt/kafka/orders/0')"

check 'the backup takes a checkpoint' logged in_node topicfs backup now
logged helm uninstall topicfs --wait --cascade foreground "$timeout"
logged kubectl delete "$timeout" pvc,secret -l topicfs/cluster=topicfs
require 'the chart installs on an empty volume' deploy --set-json 'topics=[]' --set external.type=None,external.tlsSecret= --wait
check 'the backup is restored' logged in_node topicfs backup restore
check_equal 'with the records' 'first second' "$(in_node topicfs files cat orders/0 | xargs)"
logged inside kubectl delete namespace "$namespace" --wait=false
finish
