#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The page works with a login behind nginx, below a path. Its live view outlasts a node's death and the proxy's errors.
limit_seconds=600
own_network=yes
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/http_logins.sh"
needs chromium nginx python3
cd "$TEST_DIR" || exit 1

make_credentials
cluster_open 3
# With tokens the node offers two kinds of login, and the browser must find its own.
cluster_start "listeners=PLAINTEXT://:$cluster_port,SASL_SSL://:9093" topicfs.files.listener=:8082 "ssl.keystore.location=$PWD/node.pem" \
    sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$PWD/keys.json" \
    sasl.oauthbearer.expected.{issuer=ours,audience=kafka} \
    super.users=User:ANONYMOUS authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
check 'a user is made' wait_for 60 append_line "$(mount_of 1)/.users/ann/password" secret
printf 'TOPIC LITERAL orders ALLOW %s * User:ann\n' READ WRITE > "$(mount_of 1)/.acls"
mkdir "$(mount_of 1)/hidden"
make_placed orders 1,2,3 2,3,1 3,1,2

# Node 1 serves as long as it lives. Otherwise nginx has its defaults: HTTP/1.0, buffers, and another Host.
choose_port
cat > nginx.conf << END
daemon off; master_process off; pid nginx.pid;
events {}
http {
    access_log access.log;
    $(printf '%s_temp_path temporary; ' client_body proxy fastcgi uwsgi scgi)
    upstream nodes { server $cluster_net.1:8082; server $cluster_net.2:8082 backup; server $cluster_net.3:8082 backup; }
    server {
        listen 127.0.0.1:$PORT;
        if (-f $PWD/broken) { return 502; }
        location /kafka/ { proxy_pass https://nodes/; }
    }
}
END
timeout $((limit_seconds * ${PATIENCE:-1})) nginx -p "$PWD" -c nginx.conf -e nginx.log &
proxy=$!
wait_for 20 port_answers "$PORT"
check 'the page shows each record once' python3 -B "$source_root/tests/page/visit_failover.py" \
    "$TEST_DIR" "$(mount_of 3)" "http://ann:secret@127.0.0.1:$PORT/kafka/" "$(pid_of 1)" "$PWD/broken"
kill "$proxy"
wait "$proxy"
finish
