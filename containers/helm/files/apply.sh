#!/usr/bin/env bash
# The job that follows each helm install, upgrade and rollback. See docs/start/kubernetes.md.
#
# It repeatedly observes Kubernetes and the ring, and takes the first step that is due. No step
# depends on an earlier observation, so the job may be interrupted and run again at any time.
set -euo pipefail
shopt -s nullglob
trap 'exit 143' TERM
umask 077

account=/var/run/secrets/kubernetes.io/serviceaccount
core=api/v1/namespaces/$(<$account/namespace) apps=apis/apps/v1/namespaces/$(<$account/namespace)
selector=labelSelector=app.kubernetes.io/instance=$RELEASE,app.kubernetes.io/component=node
REJECTED_LOGINS_MAX=15

declare -A wanted # pods by StatefulSet
for entry in $SETS; do wanted[${entry%=*}]=${entry#*=}; done
founder=${SETS%%=*}-0 rejected_logins=0 last_line='' restart_at=$PAUSE_S

say() {
    [[ $* == "$last_line" ]] || echo "$(date +%T) $*"
    last_line=$*
}

fail() {
    say "$*"
    exit 64
}

# ---- Kubernetes ----

kube() { # METHOD PATH [JSON]
    local type=application/json
    [[ $1 != PATCH ]] || type=application/merge-patch+json
    curl -sS --fail-with-body -m 60 --cacert $account/ca.crt -H @<(echo "Authorization: Bearer $(<$account/token)") \
        -H "Content-Type: $type" -X "$1" ${3:+-d "$3"} "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/$2"
}

# A change that fails is still due at the next observation.
change() { # MESSAGE METHOD PATH [JSON]
    say "$1"
    kube "${@:2}" >/tmp/answer 2>&1 || say "Kubernetes refused that: $(tr -s ' \n' ' ' </tmp/answer)"
}

scale() { # SET REPLICAS
    change "Scaling $1 to $2" PATCH "$apps/statefulsets/$1/scale" "{\"spec\": {\"replicas\": $2}}"
}

# Sets these tables. Claims and Services go by the name of their pod.
observe() {
    declare -gA replicas=() set_uid=() revision=() state=() address=() has_tls=() outdated=() marked=() claim=() service=()
    local kind name a b c d e path
    founded='' scripts_run='' ready=() current=yes
    for path in "$apps/statefulsets" "$core/"{persistentvolumeclaims,services,pods}; do
        kube GET "$path?$selector"
    done >/tmp/objects
    jq -r '.kind as $kind | .items[] | .metadata as $m | [$kind, $m.name] +
        if $kind == "StatefulSetList" then
            [.spec.replicas, $m.uid, .status.updateRevision, .status.observedGeneration == $m.generation]
        elif $kind == "PersistentVolumeClaimList" then
            [$m.annotations["ilion/founded"], $m.annotations["ilion/scripts"]]
        elif $kind == "PodList" then
            [if $m.deletionTimestamp then "stopping"
             elif any(.status.conditions[]?; .type == "Ready" and .status == "True") then "ready"
             else "unready" end,
             .status.podIP, $m.labels["controller-revision-hash"], $m.annotations["ilion/founder", "ilion/tls"]]
        else [] end | map(values // "" | tostring) | join("|")' /tmp/objects >/tmp/table
    while IFS='|' read -r kind name a b c d e; do
        case $kind in
        StatefulSetList)
            replicas[$name]=$a set_uid[$name]=$b revision[$name]=$c
            [[ $d == true ]] || current=''
            ;;
        PersistentVolumeClaimList)
            claim[${name#data-}]=$a/$b founded+=$a scripts_run+=" $b"
            ;;
        ServiceList) service[$name]=yes ;;
        PodList)
            state[$name]=$a address[$name]=$b has_tls[$name]=$e
            [[ $a != ready ]] || ready+=("$name")
            [[ $c == "${revision[${name%-*}]:-}" ]] || outdated[$name]=yes
            [[ ! $d ]] || marked[$name]=yes
            ;;
        esac
    done </tmp/table
    scripts_run=$(tr ' ' '\n' <<<"$scripts_run" | sort -u | xargs)
}

is_surplus() { ((${1##*-} >= ${wanted[${1%-*}]:-0})); }
is_scaled_away() { ((${1##*-} >= ${replicas[${1%-*}]:-0})) && [[ ! ${state[$1]:-} ]]; }

# ---- the nodes ----

password=$(</secrets/password)
printf '[plain_text_auth]\nusername = cassandra\npassword = %s\n' "$password" >/tmp/credentials
echo "Authorization: Basic $(printf 'cassandra:%s' "$password" | base64 -w 0)" >/tmp/login
tls=()
if [[ -e /secrets/ca.crt ]]; then
    export SSL_CERTFILE=/secrets/ca.crt CURL_CA_BUNDLE=/secrets/ca.crt
    tls=(--ssl)
fi

# Writes the answer to /tmp/answer, and sets `status` and `error`.
node() { # POD PATH [CURL_OPTION...]
    local scheme=http
    [[ ! ${tls[*]} || ! ${has_tls[$1]} ]] || scheme=https # an upgrade may be turning TLS on or off
    : >/tmp/answer
    status=$(curl -sS --connect-timeout 5 -m 30 -o /tmp/answer -w '%{http_code}' -H @/tmp/login -H 'Content-Type: application/json' \
        --connect-to "::${address[$1]}:" "${@:3}" "$scheme://$CLIENT_HOST:7199/api/v1/$2" 2>/tmp/error) && [[ $status == 200 ]] && return
    error=$(cat /tmp/error /tmp/answer | tr -s ' \n' ' ')
    return 1
}

cql() { # STATEMENT
    node "${ready[0]}" cql -d "{\"statement\": \"$1\"}" && ! grep -q '"error"' /tmp/answer && return
    say "Cannot run $1: $(cat /tmp/error /tmp/answer)"
    return 1
}

# Sets `members`, `isolated`, and `unsettled` to a reason unless every ready pod reports that the ring consists
# of exactly the ready pods. Only then is it certain that no other pod or volume belongs to a member.
observe_ring() {
    local pod expected seen
    members=0 isolated=() unsettled=''
    ((${#ready[@]})) || unsettled='no pod is ready'
    expected=$(for pod in "${ready[@]}"; do echo "${address[$pod]} Up Normal"; done | sort)
    for pod in "${ready[@]}"; do
        if ! node "$pod" status; then
            unsettled="$pod does not answer: $error"
            if [[ $error == *"Unable to perform authentication"* ]]; then # it cannot read system_auth
                isolated+=("$pod")
                continue
            fi
            [[ $status != 401 ]] || ((++rejected_logins < REJECTED_LOGINS_MAX)) ||
                fail "$pod rejects the password of the role cassandra. The Secret must have that role's current password"
            isolated=()
            return
        fi
        seen=$(jq -r '.nodes[] | "\(.address) \(.status) \(.state)"' /tmp/answer | sort)
        members=$(wc -l <<<"$seen")
        ((members == 1 || $(grep -c ' Up ' <<<"$seen") > 1)) || isolated+=("$pod")
        [[ $seen == "$expected" ]] || unsettled="$pod reports ${seen//$'\n'/, }. Ready pods: ${ready[*]}"
    done
    rejected_logins=0
}

# ---- the steps: each succeeds if it was due ----

await_controller() {
    [[ ! $current || ${#replicas[@]} -lt ${#wanted[@]} ]] && say "Waiting for Kubernetes to update the StatefulSets"
}

# A node announces the address of its own Service to drivers, so that they find it after a restart.
add_services() {
    local set i pod
    for set in "${!wanted[@]}"; do
        for ((i = 0; i < wanted[$set] || i < replicas[$set]; i++)); do
            pod=$set-$i
            [[ ! ${service[$pod]:-} ]] || continue
            change "Creating the Service $pod" POST "$core/services" "$(jq -n --arg pod "$pod" --arg release "$RELEASE" \
                --arg set "$set" --arg uid "${set_uid[$set]}" '{
                metadata: {name: $pod, ownerReferences: [{apiVersion: "apps/v1", kind: "StatefulSet", name: $set, uid: $uid}],
                           labels: {"app.kubernetes.io/instance": $release, "app.kubernetes.io/component": "node"}},
                spec: {selector: {"statefulset.kubernetes.io/pod-name": $pod}, publishNotReadyAddresses: true,
                       ports: [{name: "cql", port: 9042}, {name: "thrift", port: 9160}]}}')"
            return 0
        done
    done
    return 1
}

# A pod that is not ready serves no clients, and a mistake in the last upgrade may be the cause.
replace_broken_pod() {
    local pod
    for pod in "${!state[@]}"; do
        [[ ${state[$pod]} == unready && ${outdated[$pod]:-} ]] || continue
        change "Replacing $pod, which is outdated and not ready" DELETE "$core/pods/$pod"
        return 0
    done
    return 1
}

add_pods() {
    local set
    for set in "${!wanted[@]}"; do
        ((replicas[$set] < wanted[$set])) || continue
        scale "$set" "${wanted[$set]}"
        return 0
    done
    return 1
}

# The claims record that the cluster exists and which scripts have run, because they last as long
# as the data.
annotate_claims() {
    local pod annotated=''
    for pod in "${!claim[@]}"; do
        [[ ${claim[$pod]} != "true/$scripts_run" ]] || continue
        change "Annotating the claims" PATCH "$core/persistentvolumeclaims/data-$pod" \
            "{\"metadata\": {\"annotations\": {\"ilion/founded\": \"true\", \"ilion/scripts\": \"$scripts_run\"}}}"
        annotated=yes
    done
    [[ $annotated ]]
}

mark_founder() { # MESSAGE POD JSON
    change "$1" PATCH "$core/pods/$2" "{\"metadata\": {\"annotations\": {\"ilion/founder\": $3}}}"
}

found_cluster() {
    local pod
    if [[ $founded ]] || ((${#ready[@]})); then
        for pod in "${!marked[@]}"; do
            mark_founder "$pod has founded the cluster" "$pod" null
            return 0
        done
    fi
    [[ ! $founded ]] || return 1
    if ((${#ready[@]})); then
        cql "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'system_auth'" || return 0
        if grep -q SimpleStrategy /tmp/answer; then
            say "Replicating system_auth"
            cql "ALTER KEYSPACE system_auth WITH replication = {'class': 'NetworkTopologyStrategy', '$DATACENTER': 3}" || return 0
        fi
        annotate_claims || true
    elif [[ ${state[$founder]:-} && ! ${marked[$founder]:-} ]]; then
        mark_founder "Allowing $founder to found the cluster" "$founder" '"true"'
    else
        say "Waiting for $founder to found the cluster"
    fi
}

# After kubectl scale or helm uninstall, a member may have a volume and no pod.
restore_pods() {
    local pod set total=0
    for set in "${!replicas[@]}"; do ((total += replicas[$set])); done
    ((members > total)) || return 1
    for pod in "${!claim[@]}"; do
        if [[ ${wanted[${pod%-*}]:-} ]] && is_scaled_away "$pod"; then
            scale "${pod%-*}" $((${pod##*-} + 1))
            return 0
        fi
    done
    return 1
}

replace_isolated_pod() {
    ((${#isolated[@]} == 1 && ${#ready[@]} > 1)) && [[ ${outdated[${isolated[0]}]:-} ]] &&
        change "Replacing ${isolated[0]}, which is outdated and reaches no other node" DELETE "$core/pods/${isolated[0]}"
}

await_ring() {
    [[ $unsettled ]] && say "Waiting for the ring: $unsettled"
}

# The ring is settled, so these pods and claims belong to no member.
remove_leftovers() {
    local set pod
    for set in "${!wanted[@]}"; do
        pod=$set-$((replicas[$set] - 1))
        if is_surplus "$pod" && [[ ${state[$pod]:-} != ready ]]; then
            scale "$set" "${pod##*-}"
            return 0
        fi
    done
    for pod in "${!claim[@]}" "${!service[@]}"; do
        if [[ ! ${wanted[${pod%-*}]:-} ]] || ! is_scaled_away "$pod"; then
            continue
        elif [[ ${claim[$pod]:-} ]]; then
            change "Deleting the claim of $pod, which is not a member" DELETE "$core/persistentvolumeclaims/data-$pod"
        else
            change "Deleting the Service $pod" DELETE "$core/services/$pod"
        fi
        return 0
    done
    return 1
}

await_wanted_pods() {
    local set i pod
    for set in "${!wanted[@]}"; do
        for ((i = 0; i < wanted[$set]; i++)); do
            pod=$set-$i
            [[ ${state[$pod]:-} != ready ]] || continue
            if [[ ${state[$pod]:-} == unready && $(curl -s -m 5 "http://${address[$pod]}:7199/health") == *decommissioned* ]]; then
                change "Restarting $pod, so that it joins the ring again" DELETE "$core/pods/$pod"
            else
                say "Waiting for $pod to be ready"
            fi
            return 0
        done
    done
    return 1
}

await_operations() {
    local running
    node "${ready[0]}" operations || return 0
    running=$(jq -r '[.operations[] | select(.kind != "verify" and .kind != "delete").title] | join(", ")' /tmp/answer)
    [[ $running ]] && say "Waiting for: $running"
}

# Whether the cluster can do without a pod. A pod may restart during its own fetch, because an upgrade
# may be the remedy. Release 0.6.0 lacks the route, and its pods are not ready while they owe ranges.
is_safe_to_stop() { # POD
    local answer
    answer=$(curl -sS -m 60 -w ' %{http_code}' "http://${address[$1]}:7199/safe-to-stop" 2>&1) || true
    [[ $answer == *' 200' || $answer == *' 404' || $answer == *"Node ${address[$1]} is fetching"* ]] && return
    say "Waiting until a node is safe to stop: ${answer//$'\n'/ }"
    return 1
}

# The highest number first, which keeps the racks even.
decommission() {
    local pod last=''
    for pod in "${!state[@]}"; do
        if is_surplus "$pod" && [[ ! $last || ${pod##*-} -gt ${last##*-} ]]; then last=$pod; fi
    done
    [[ $last ]] || return 1
    [[ ${state[$last]} == ready ]] && is_safe_to_stop "$last" || return 0
    say "Decommissioning $last"
    node "$last" decommission -X POST -m 0 && return
    [[ $error != *"replication factor"* ]] ||
        fail "$last cannot leave: $error. Raise replicaCount, or lower the replication factors, also that of system_auth"
    say "The decommission of $last failed, and will be repeated: $error"
}

# An eviction respects the disruption budget, so it waits while a machine is being drained.
restart_pod() {
    local pod due=''
    for pod in "${ready[@]}"; do
        [[ ${outdated[$pod]:-} ]] || continue
        due=yes
        ((SECONDS >= restart_at)) && is_safe_to_stop "$pod" || continue
        change "Restarting $pod" POST "$core/pods/$pod/eviction" \
            "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"}}"
        return 0
    done
    [[ $due ]]
}

run_script() {
    local file sum
    for file in /init/*; do
        [[ $file == *.cql ]] || fail "${file##*/} is not a CQL script. Remove it, or give it a name that ends in .cql"
        sum=$(sha256sum <"$file" | cut -c 1-16)
        [[ $scripts_run != *$sum* ]] || continue
        say "Running ${file##*/}"
        HOME=/tmp cqlsh "${tls[@]}" --credentials /tmp/credentials --request-timeout 60 -f "$file" "$CLIENT_HOST" ||
            fail "${file##*/} failed. Correct it and run helm upgrade, which runs the whole script again"
        scripts_run+=" $sum"
        annotate_claims || true
        return 0
    done
    return 1
}

while true; do
    observe
    if await_controller || add_services || replace_broken_pod || add_pods || found_cluster || annotate_claims; then
        restart_at=$((SECONDS + PAUSE_S))
    elif observe_ring && { restore_pods || replace_isolated_pod || await_ring || remove_leftovers || await_wanted_pods; }; then
        restart_at=$((SECONDS + PAUSE_S))
    elif ! { await_operations || decommission || restart_pod || run_script; }; then
        say "All ${#ready[@]} nodes are ready"
        exit
    fi
    sleep 2
done
