#!/usr/bin/env bash
# Starts the node of a pod. See docs/start/kubernetes.md.
set -euo pipefail
trap 'exit 143' TERM
conf=/tmp/conf account=/var/run/secrets/kubernetes.io/serviceaccount founds=false

await() { "${@:2}" || { echo "Waiting for $1" && until "${@:2}"; do sleep 1; done; }; } # WHAT COMMAND...
addresses_of() { nslookup -type=a "$1" 2>/dev/null | sed -n '/^Name:/,$s/^Address: *//p'; }
answers() { curl -fs -m 2 -o /dev/null "http://$1:7199/$2"; } # HOST PATH
find_own_service() { announced=$(addresses_of "$POD-node.$DOMAIN") && [[ $announced ]]; }
kube() { # PATH [CURL_OPTION...]
    curl -sS -m 30 --cacert $account/ca.crt -H "Authorization: Bearer $(<$account/token)" "${@:2}" \
        "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/${DOMAIN%%.*}/$1"
}
seeds_are_current() { ((SECONDS > 60)) || grep -qxF "$CASSANDRA_LISTEN_ADDRESS" <(addresses_of "$CASSANDRA_SEEDS"); }

# The first pod founds the cluster, but only if every other pod reports an empty volume.
can_start() {
    for address in $(addresses_of "$CASSANDRA_SEEDS"); do answers "$address" health && return; done
    read -r first others <<<"$(</ring/pods)"
    [[ $POD != "$first" ]] || founds=true
    for pod in $others; do $founds && answers "$pod-node.$DOMAIN" empty || founds=false; done
    $founds || [[ -e $ILION_DATA_DIR/data/MANIFEST ]]
}

random_text() { head -c "$1" /dev/urandom | base64 | tr +/ xy; } # BYTES

# Sets `stored` to a key of a Secret, which it creates with the value if need be. Of several field managers, only the first succeeds.
store() { # SECRET KEY VALUE FIELD_MANAGER
    local manifest=${NEW_SECRET/@NAME@/$1}
    manifest=${manifest/@KEY@/$2}
    [[ $(kube "secrets/$1" -o $conf/secret -w '%{http_code}') != 404 ]] || echo "${manifest/@VALUE@/$3}" |
        kube "secrets/$1?fieldManager=$4" -o $conf/secret -X PATCH -H 'Content-Type: application/apply-patch+yaml' -d @-
    jq -e .data $conf/secret >/dev/null && stored=$(jq -r --arg key "$2" '.data[$key] // "" | @base64d' $conf/secret)
}

add_key() { printf %s "$2" | jq -Rsr --arg key "$1" '"\($key): \(tojson)"' >>$conf/cassandra.yaml; } # KEY VALUE

find_load_balancer() {
    host=$(kube "services/$POD-external" --fail | jq -er '.status.loadBalancer.ingress[0] | .ip // .hostname')
}

# Drivers accept only addresses. Of several, the node announces the same one after each restart.
resolve_host() {
    if [[ $host =~ ^[0-9.]+$ ]]; then announced=$host; else announced=$(addresses_of "$host" | sort | sed -n 1p); fi
    [[ $announced ]]
}

find_external_address() {
    host=$(jq -r '.[env.POD] // ""' <<<"$EXTERNAL_ADDRESSES")
    [[ $host ]] || await "the load balancer of the Service $POD-external" find_load_balancer
    await "$host to resolve" resolve_host
}

write_keystore() {
    awk 1 /secrets/tls/tls.key /secrets/tls/tls.crt >$conf/new.pem
    cmp -s $conf/new.pem $conf/node.pem || mv $conf/new.pem $conf/node.pem
}

rm -rf $conf && mkdir -m 700 $conf $conf/web && touch $conf/web/empty
await "the Service $POD-node" find_own_service
[[ ! -v EXTERNAL_ADDRESSES ]] || find_external_address
await "$CASSANDRA_SEEDS to list this pod" seeds_are_current
if ! can_start; then
    httpd -f -p 7199 -h $conf/web &
    await "a ready node, because this pod's volume is empty. A new cluster starts once all of its pods run" can_start
    kill $! && wait $! || true
fi

# Only the founder's password takes effect.
password=$(cat /secrets/password 2>/dev/null || random_text 18)
if $founds && [[ ! -e /secrets/password ]]; then # as the field manager, Helm can later take the Secret over
    await "Kubernetes to store the Secret $NAME" store "$NAME" cassandra-password "$password" helm
    password=$stored
fi
if [[ ! $password || $password == cassandra ]]; then
    echo "The key cassandra-password of the Secret is empty or the well-known default. Choose another password" >&2
    exit 1
fi
stored=$(cat /secrets/cluster-secret 2>/dev/null) ||
    await "Kubernetes to store the Secret $NAME-cluster" store "$NAME-cluster" cluster-secret "$(random_text 33)" "$POD"
if [[ ! $stored ]]; then
    echo "The key cluster-secret of the Secret is empty or missing" >&2
    exit 1
fi
cat /chart/cassandra.yaml >$conf/cassandra.yaml
add_key initial_superuser_password "$password"
add_key cluster_secret "$stored"
if [[ -d /secrets/tls ]]; then
    write_keystore
    while sleep 60; do write_keystore || true; done & # the node reloads a renewed certificate
fi
settings=("node_name=$POD" "may_found_cluster=$founds" auto_rejoin=true)
[[ ! -e /tmp/lost-password ]] || settings+=({rpc,admin}_address=127.0.0.1 admin_login=remote authenticator=AllowAllAuthenticator
    authorizer=AllowAllAuthorizer network_authorizer=AllowAllNetworkAuthorizer cidr_authorizer=AllowAllCIDRAuthorizer)
export CASSANDRA_CONF=$conf CASSANDRA_BROADCAST_RPC_ADDRESS=$announced
exec docker-entrypoint.sh cassandra -f $(printf -- '-Dcassandra.settings.%s ' "${settings[@]}")
