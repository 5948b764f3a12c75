#!/usr/bin/env bash
# The jobs before (`check`) and after (`apply`) a deployment. Both may be interrupted. See docs/start/kubernetes.md.
set -euo pipefail
shopt -s nullglob
trap 'exit 143' TERM
account=/var/run/secrets/kubernetes.io/serviceaccount namespace=namespaces/${DOMAIN%%.*} last_line='' restart_at=$PAUSE_S
sets=apis/apps/v1/$namespace/statefulsets claims=api/v1/$namespace/persistentvolumeclaims nodes=labelSelector=$SELECTOR=node
declare -A address uid pods
[[ ! -e /secrets/ca.crt ]] || export SSL_CERTFILE=/secrets/ca.crt CURL_CA_BUNDLE=/secrets/ca.crt

say() { [[ $* == "$last_line" ]] || echo "$(date +%T) $*" && last_line=$*; }
fail() { say "$*" && exit 64; }
health() { curl -s -m 5 "http://${address[$1]}:7199/health" | jq -er '.error // .status' 2>/dev/null || echo 'see events and log'; }
# The response, or the error, goes to /tmp/answer.
send() { curl -sS --fail-with-body -m 60 "$@" >/tmp/answer 2>&1 || ! say "${1##*/} failed: $(tr -s ' \n' ' ' </tmp/answer)"; }

# Repeats a command until it succeeds. A restart and the streaming of data count as progress.
await() {
    local progress_at=$SECONDS
    until "$@"; do
        [[ ! $last_line =~ ^Restarting|\ is\ (joining|leaving|fetching) ]] || progress_at=$SECONDS
        ((SECONDS < progress_at + PATIENCE_S)) || fail "No progress for $PATIENCE_S s (job.patienceSeconds). $last_line"
        sleep 2
    done
}

kube() { # METHOD PATH [JSON]
    send "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/$2" -X "$1" ${3:+-d "$3"} --cacert $account/ca.crt \
        -H "Authorization: Bearer $(<$account/token)" -H "Content-Type: application/$([[ $1 != PATCH ]] || echo merge-patch+)json"
}

delete() { # COLLECTION COMPONENT FILTER; the filter selects names from the list of the release's objects
    await kube GET "$1?labelSelector=$SELECTOR=$2"
    for name in $(jq -r "$3" /tmp/answer); do
        say "Deleting $name" && kube DELETE "$1/$name?propagationPolicy=Background" || true
    done
}

node_at() { # HOST PATH [CURL_OPTION...]
    [[ -e /secrets/password ]] || ! say "The Secret with the password is not yet available" || return
    send "http${SSL_CERTFILE:+s}://$NAME.$DOMAIN:7199/api/v1/$2" --connect-to "::$1:" "${@:3}" \
        -H @<(echo "Authorization: Basic $(printf 'cassandra:%s' "$(</secrets/password)" | base64 -w 0)")
}

# Asks any node that serves. The clients' Service has the management port only as long as it is internal.
node() { # PATH
    local host
    for host in $(nslookup -type=a "$NAME-headless.$DOMAIN" 2>/dev/null | sed -n '/^Name:/,$s/^Address: *//p'); do
        if curl -fs -m 5 -o /dev/null "http://$host:7199/health"; then
            node_at "$host" "$1"
            return
        fi
    done
    ! say "No node is ready"
}

log_in() { node version || { grep -qs incorrect /tmp/answer && fail "The nodes reject the password. $PASSWORD_ADVICE"; }; }

# A pod may restart during its own fetch, because an upgrade may be the remedy.
is_safe_to_stop() { # POD
    local answer
    answer=$(curl -sS -m 60 -w ' %{http_code}' "http://${address[$1]}:7199/safe-to-stop" 2>&1) || true
    [[ $answer == *' 200' || $answer == *"Node ${address[$1]} is fetching"* ]] && return
    ! say "Waiting until a node is safe to stop: ${answer//$'\n'/ }"
}

# Sets `surplus` to the pods of the members that exceed the count of their rack, the highest number first.
find_surplus() {
    node status && surplus=$(jq -r '[.nodes[] | select(.state != "Joining").rack] | group_by(.)
        | map({rack: .[0], i: range((env.RACKS | fromjson)[.[0]] // 0; length)})
        | sort_by(-.i) | map("\(env.NAME)-\(.rack)-\(.i)") | join(" ")' /tmp/answer)
}

has_left() { address[$1]=$1-node.$DOMAIN && [[ $(health "$1") == *decommissioned* ]]; } # POD
decommission() { # POD
    has_left "$1" && return
    is_safe_to_stop "$1" && say "Decommissioning $1" && { node_at "$1-node.$DOMAIN" decommission -X POST -m 0 || fail "$1 cannot leave"; }
}

# The nodes of an earlier release would refuse this chart's settings.
check_image() {
    local release=$(cassandra --version | sed -n '1s/.* //p')
    [[ $(printf '%s\n' "${CHART_RELEASE%.*}" "$release" | sort -V | tail -n 1) == "$release" ]] ||
        fail "The image has Ilion $release, which is older than this chart. Set image.tag to $CHART_RELEASE"
}

check() {
    check_image
    [[ $HAS_NEW_PASSWORD != true ]] || log_in || true
    for pod in $PODS; do ! has_left "$pod" || fail "$pod has left the ring, but keeps its pod. Delete the pod to rejoin"; done
    find_surplus || { say "No node reports the ring's members, so replicaCount is not checked" && return; }
    [[ ! $surplus || $DECOMMISSION == true ]] || fail "This would stop members of the ring: $surplus. $COUNT_ADVICE"
    for pod in $surplus; do await decommission "$pod"; done
}

# Lists the pods by class, in the order in which their readiness has changed. A broken pod is outdated and not ready.
observe() {
    kube GET "$sets?$nodes" && mv /tmp/answer /tmp/sets && kube GET "api/v1/$namespace/pods?$nodes" || return
    pods=([stopped]='' [starting]='' [broken]='' [ready]='' [outdated]='')
    jq -r --slurpfile sets /tmp/sets '$sets[0].items as $sets | INDEX(.items[]; .metadata.name) as $all | env.PODS / " "
        | map({name: ., ready: (($all[.].status.conditions[]? | select(.type == "Ready")) // {})} + $all[.])
        | sort_by(.ready.lastTransitionTime)[]
        | (.metadata.labels["controller-revision-hash"] | IN($sets[].status.updateRevision)) as $is_current
        | if .metadata == null or .metadata.deletionTimestamp or any($sets[]; .status.observedGeneration != .metadata.generation)
          then "stopped" elif .ready.status == "True" then (if $is_current then "ready" else "outdated" end)
          elif $is_current then "starting" else "broken" end + " \(.name) \(.metadata.uid) \(.status.podIP // "")"
        ' /tmp/answer >/tmp/pods || return
    while read -r class pod id ip; do pods[$class]+="$pod " && uid[$pod]=$id && address[$pod]=$ip; done </tmp/pods
}

evict() { # POD
    kube POST "api/v1/$namespace/pods/$1/eviction" "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\",
        \"metadata\": {\"name\": \"$1\"}, \"deleteOptions\": {\"preconditions\": {\"uid\": \"${uid[$1]}\"}}}" && say "Restarting $1"
}

# Evicts no pod while a replaced one is not ready, unless no node serves at all. Succeeds once all are ready and current.
restart_pods() {
    observe || return
    local replaced=${pods[stopped]}${pods[starting]} serving=${pods[ready]}${pods[outdated]} pod=${pods[broken]%% *}
    if [[ $pod && (! $replaced || ! $serving) && ! $(health "$pod") =~ is\ (joining|decommissioned) ]]; then
        evict "$pod"
    elif [[ $replaced$pod ]]; then
        restart_at=$((SECONDS + PAUSE_S))
        say "Waiting for $(for pod in $replaced${pods[broken]}; do echo "$pod: $(health "$pod")."; done | paste -sd ' ')"
    elif ((SECONDS >= restart_at)); then
        for pod in ${pods[outdated]}; do is_safe_to_stop "$pod" && { evict "$pod"; break; }; done
    fi
    [[ ! $replaced${pods[broken]}${pods[outdated]} ]]
}

cqlsh() { env HOME=/tmp cqlsh ${SSL_CERTFILE:+--ssl} --credentials /tmp/login --request-timeout 60 "$NAME.$DOMAIN" "$@"; }

# The rows of a SELECT JSON go to /tmp/rows.
query() { # STATEMENT
    cqlsh -e "$1" >/tmp/answer 2>&1 || ! say "cqlsh failed: $(tr -s ' \n' ' ' </tmp/answer)" || return
    sed -n '/^ *{/p' /tmp/answer >/tmp/rows
}

# Gives each node a replica, up to three. It keeps a replication that this job cannot have set.
replicate_roles() {
    local factor=$(wc -w <<<"$PODS")
    ((factor < 3)) || factor=3
    await query "SELECT JSON replication FROM system_schema.keyspaces WHERE keyspace_name = 'system_auth'"
    jq -e --arg factor "$factor" '.replication | del(.class) | . == {replication_factor: "1"}
        or (keys == [env.DATACENTER] and (.[] | IN("1", "2", "3") and . != $factor))' /tmp/rows >/dev/null || return 0
    say "Setting the replication factor of system_auth to $factor"
    await query "ALTER KEYSPACE system_auth WITH replication = {'class': 'NetworkTopologyStrategy', '$DATACENTER': $factor}"
}

# ALTER KEYSPACE returns before the new replicas have the rows. Until they do, a lost volume loses roles.
roles_are_replicated() {
    node operations || return
    ! grep -q 'keyspace system_auth changes' /tmp/answer || ! say "Waiting for the new replicas of system_auth"
}

# A role without a login records that a script has run. Unlike a keyspace of the chart's own, it
# cannot prevent a decommission or a restore. CREATE ROLE would fail in a cluster without passwords.
record_script() { # CHECKSUM
    [[ $recorded != *ilion_script_$1* ]] || return 0
    await query "CONSISTENCY QUORUM; INSERT INTO system_auth.roles (role, can_login, is_superuser) VALUES ('ilion_script_$1', false, false)"
    recorded+=" ilion_script_$1"
}

# The charts up to 0.7.0 recorded the scripts on the claims. Those annotations stay for a rollback.
adopt_claims() {
    for pod in $PODS; do
        await kube PATCH "$claims/data-$pod" "$CLAIM_PATCH"
        for sum in $(jq -r '.metadata.annotations["ilion/scripts"] // "" | scan("[0-9a-f]{16}")' /tmp/answer); do record_script "$sum"; done
    done
}

run_scripts() {
    await query "CONSISTENCY QUORUM; SELECT JSON role FROM system_auth.roles"
    recorded=$(grep -o 'ilion_script_[0-9a-f]*' /tmp/rows || true)
    adopt_claims
    for file in /init/*; do
        [[ $file == *.cql ]] || fail "${file##*/} is not a CQL script. Remove it, or give it a name that ends in .cql"
        sum=$(sha256sum <"$file" | cut -c 1-16)
        [[ $recorded != *ilion_script_$sum* ]] && say "Running ${file##*/}" || continue
        cqlsh -f "$file" || fail "${file##*/} failed. Correct it and deploy again, which runs the whole script again"
        record_script "$sum"
    done
}

ring_has_only_these_pods() { node status && (($(jq '.nodes | length' /tmp/answer) == $(wc -w <<<"$PODS"))); }

apply() {
    [[ $HAS_UNIQUE_NAME != true ]] ||
        delete "apis/batch/v1/$namespace/jobs" apply '.items | sort_by(.metadata.creationTimestamp)[:-1][].metadata.name'
    await restart_pods
    await log_in && await find_surplus
    [[ ! $surplus ]] || fail "These members of the ring have no pod: $surplus. $COUNT_ADVICE"
    (umask 077 && printf '[plain_text_auth]\nusername = cassandra\npassword = %s\n' "$(</secrets/password)" >/tmp/login)
    replicate_roles
    await roles_are_replicated
    run_scripts
    [[ $DELETE_CLAIMS != true ]] || { await ring_has_only_these_pods && delete "$claims" node \
        '[.items[].metadata.name] - (env.PODS / " " | map("data-" + .)) | .[] | select(startswith("data-\(env.NAME)-"))'; }
    say "All $(wc -w <<<"$PODS") nodes are ready"
}

"$1"
