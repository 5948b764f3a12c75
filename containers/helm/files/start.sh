#!/usr/bin/env bash
# Starts the node of a pod. See docs/start/kubernetes.md.
set -euo pipefail
trap 'exit 143' TERM

conf=/tmp/conf
DNS_PATIENCE_S=60

wait_until() { # WHAT COMMAND...
    "${@:2}" && return
    echo "Waiting for $1"
    until "${@:2}"; do sleep 1; done
}

addresses_of() {
    nslookup -type=a "$1" 2>/dev/null | sed -n '/^Name:/,$s/^Address: *//p'
}

find_own_service() {
    CASSANDRA_BROADCAST_RPC_ADDRESS=$(addresses_of "$POD.$DOMAIN") && [[ $CASSANDRA_BROADCAST_RPC_ADDRESS ]]
}

# A cached answer may have only old addresses, and the node would then be ready without its peers.
seeds_are_current() {
    ((SECONDS > DNS_PATIENCE_S)) || grep -qxF "$CASSANDRA_LISTEN_ADDRESS" <(addresses_of "$CASSANDRA_SEEDS")
}

# The job marks one pod of a new cluster. The mark ends with that pod.
is_founder() {
    [[ $(</pod/founder) == true ]]
}

can_start() {
    [[ -e $ILION_DATA_DIR/data/MANIFEST ]] || is_founder || curl -s -m 2 -o /dev/null "http://$CLIENT_HOST:7199/health"
}

write_keystore() {
    awk 1 /secrets/tls/tls.key /secrets/tls/tls.crt >$conf/new.pem
    cmp -s $conf/new.pem $conf/node.pem || mv $conf/new.pem $conf/node.pem
}

password=$(</secrets/password)
if [[ ! $password || $password == cassandra ]]; then
    echo "The key cassandra-password of the Secret is empty or the well-known default. Choose another password" >&2
    exit 1
fi

rm -rf $conf
mkdir -m 700 $conf
cat /chart/cassandra.yaml >$conf/cassandra.yaml
printf %s "$password" | jq -Rsr '"initial_superuser_password: \(tojson)"' >>$conf/cassandra.yaml
if [[ -d /secrets/tls ]]; then
    write_keystore
    while sleep 60; do write_keystore || true; done & # the node reloads a renewed certificate
fi

wait_until "the Service $POD, which helm install and helm upgrade create" find_own_service
wait_until "$CASSANDRA_SEEDS to list this pod" seeds_are_current
wait_until "a ready node, because this pod's volume is empty" can_start

founds=false
if is_founder; then founds=true; fi
export CASSANDRA_CONF=$conf CASSANDRA_BROADCAST_RPC_ADDRESS
exec docker-entrypoint.sh cassandra -f "-Dcassandra.settings.node_name=$POD" \
    "-Dcassandra.settings.may_found_cluster=$founds" -Dcassandra.settings.auto_rejoin=true
