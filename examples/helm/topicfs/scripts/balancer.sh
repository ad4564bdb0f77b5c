# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Waits until the load balancer of this pod has an address, and leaves it in /tmp/balancer.
trap 'exit 143' TERM
address='"loadBalancer":\{"ingress":\[\{"(ip|hostname)":"([^"]+)"'
while :; do
    status=$(call_kubernetes "api/v1/namespaces/$NAMESPACE/services/$POD_NAME-external")
    [ "$status" = 200 ] || refuse "cannot read the Service $POD_NAME-external: $(< /tmp/answer)"
    [[ ! $(< /tmp/answer) =~ $address ]] || break
    echo "the load balancer of the Service $POD_NAME-external has no address yet"
    sleep 2
done
echo "${BASH_REMATCH[2]}" | tee /tmp/balancer
