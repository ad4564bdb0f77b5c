# SPDX-License-Identifier: Apache-2.0
# The first process of the cluster's only machine. cluster.sh runs it in new network, mount, pid and UTS namespaces, in
# the cluster's directory. It starts all parts of Kubernetes and ends when one of them does. The kernel then ends the rest.
set -eu
[ $$ -eq 1 ] || { echo 'machine.sh: only cluster.sh starts this script' >&2; exit 1; }

address=10.250.0.1 resolver=10.251.0.1 pods=10.244.0.0/24 services=10.96.0.0/16
export KUBECONFIG=$PWD/kubeconfig HOME=$PWD
export GOGC=400 # Fewer garbage collections leave more processor time to the pods.

start() {
    "$@" > "log/$1.log" 2>&1 &
}

isolate_files() {
    local setting copy resolv_conf
    resolv_conf=$(realpath -m /etc/resolv.conf) # Under systemd this file is in /run.
    # A copy of another test's mount would keep that test's node running after its umount.
    awk '$3 ~ /^fuse(\.|$)/ { print $2 }' /proc/self/mounts | xargs -r umount -cil || true
    mount -n -t tmpfs -o mode=755 run /run
    mount -t tmpfs -o mode=755 state /var/lib
    mount -t tmpfs locks /dev/shm
    mount --bind log /var/log
    printf '%s\n' "nameserver $resolver" 'search svc.cluster.local cluster.local' 'options ndots:5' > resolv.conf
    [[ $resolv_conf != /run/* ]] || install -D /dev/null "$resolv_conf"
    mount --bind resolv.conf "$resolv_conf"
    # The kubelet writes these settings, which belong to no namespace. It gets plain files instead.
    for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}; do
        copy=/run/sysctl.${setting//\//.}
        cat "/proc/sys/$setting" > "$copy"
        mount --bind "$copy" "/proc/sys/$setting"
    done
    mount --make-rshared /
}

# A second host, "outside", reaches the machine's address. It has no route to pods, Services or the cluster's DNS.
make_network() {
    hostname machine
    ip link set lo up
    ip address add $resolver/32 dev lo
    ip netns add outside
    ip link add eth0 type veth peer name eth0 netns outside
    ip address add $address/24 dev eth0
    ip link set eth0 up
    ip -n outside address add 10.250.0.2/24 dev eth0
    ip -n outside link set eth0 up
    ip -n outside link set lo up
    ip route add $services dev eth0
    echo 1 > /proc/sys/net/ipv4/ip_forward
}

make_credentials() {
    local token
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" > tokens
    openssl ecparam -name prime256v1 -genkey -noout -out api.key
    openssl req -x509 -key api.key -subj /CN=kubernetes -days 365 -out api.crt -addext \
        "subjectAltName=IP:$address,IP:10.96.0.1,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local"
    install -m 600 /dev/stdin kubeconfig << YAML
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
users: [{name: admin, user: {token: "$token"}}]
clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority: "$PWD/api.crt"}}]
YAML
}

wait_for_api() {
    until curl -fs -o /dev/null --cacert api.crt "https://$address:6443/readyz"; do
        kill -0 "$1"
        sleep 0.5
    done
}

start_control_plane() {
    local controllers=statefulset,daemonset,deployment,replicaset,job,cronjob,ttl-after-finished,disruption,endpoint,endpointslice
    controllers+=,garbagecollector,namespace,nodelifecycle,serviceaccount,root-ca-cert-publisher,clusterrole-aggregation
    controllers+=,persistentvolume-binder,pvc-protection,pv-protection
    start etcd --data-dir /var/lib/etcd --heartbeat-interval 500 --election-timeout 2500
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address --service-cluster-ip-range $services \
        --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens --authorization-mode RBAC \
        --service-account-key-file api.key --service-account-signing-key-file api.key --service-account-issuer "https://$address:6443" \
        --kubelet-preferred-address-types InternalIP --allow-privileged --enable-priority-and-fairness=false \
        --feature-gates PodTopologyLabelsAdmission=true
    wait_for_api $!
    start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --controllers $controllers \
        --root-ca-file api.crt --node-monitor-grace-period 300s --flex-volume-plugin-dir /var/lib/volume-plugins
    start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
}

start_containerd() {
    mkdir cni
    cat > cni/pods.conflist << JSON
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "$pods", "routes": [{"dst": "0.0.0.0/0"}]}}]}
JSON
    cat > containerd.toml << TOML
version = 2
root = "$PWD/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
stats_collect_period = 3600
cni = {bin_dir = "$CNI_PLUGINS", conf_dir = "$PWD/cni"}
TOML
    start containerd -c containerd.toml
}

start_kubelet() {
    cat > kubelet.yaml << YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$resolver]
clusterDomain: cluster.local
resolvConf: /dev/null
# The kubelet must neither manage the real machine nor react to its load.
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: /var/lib/volume-plugins
# A changed Secret reaches its pods within this time. The default is a minute.
syncFrequency: 10s
YAML
    start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip $address --housekeeping-interval 60s \
        --node-labels topology.kubernetes.io/zone=east
    # The zeros keep kube-proxy from changing the kernel's limits.
    start kube-proxy --kubeconfig kubeconfig --cluster-cidr $pods --masquerade-all --oom-score-adj 0 --conntrack-max-per-core 0 \
        --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

# As in many real clusters, an answer is cached for 30 seconds, also one that says that a name does not exist.
start_dns() {
    cat > Corefile << CONF
cluster.local {
    bind $resolver
    kubernetes {
        kubeconfig $KUBECONFIG test
        ttl 30
    }
    cache 30
}
. {
    bind $resolver
    template ANY ANY {
        rcode NXDOMAIN
    }
}
CONF
    start coredns -conf Corefile
}

isolate_files
make_network
make_credentials
start_containerd
start_control_plane
start_kubelet
start_dns
touch started
wait -n
