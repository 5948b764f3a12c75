#!/usr/bin/env bash
# The image's entry point: writes the CASSANDRA_* variables into the configuration in
# $CASSANDRA_CONF and starts the node. Any other command runs unchanged. See docs/start/containers.md.
set -euo pipefail

conf=${CASSANDRA_CONF:-/etc/cassandra}
data=${ILION_DATA_DIR:-/var/lib/cassandra}
logs=${CASSANDRA_LOG_DIR:-/var/log/cassandra}
# The unchanged configuration, which exists only in the image.
image_yaml=/opt/ilion/share/cassandra.yaml image_rackdc=/opt/ilion/share/cassandra-rackdc.properties
yaml_keys=(broadcast_address broadcast_rpc_address cluster_name cluster_tag commitlog_sync
    endpoint_snitch listen_address num_tokens rpc_address start_rpc)
secret_variables=(CASSANDRA_PASSWORD CASSANDRA_CLUSTER_SECRET)

say() { printf 'docker-entrypoint.sh: %s\n' "$*" >&2; }
fail() { say "$@"; exit 1; }

own_address() {
    local address
    for address in $(hostname --all-ip-addresses) 127.0.0.1; do
        [[ $address == 169.254.* ]] || break
    done
    echo "$address"
}

# replace FILE REGEX LINE [BLOCK]: LINE takes the place of what REGEX and the rest of its line match,
# and of the following lines that match BLOCK, or is appended. The file is rewritten in place,
# because it may be a mount point.
replace() {
    local line text= found= block=
    while IFS= read -r line || [[ $line ]]; do
        if [[ $line =~ $2 ]]; then
            line=${BASH_REMATCH[1]}$3 found=yes block=${4:-}
        elif [[ $block && $line =~ $block ]]; then
            continue
        elif [[ $line == [^\ #]* ]]; then
            block=
        fi
        text+=$line$'\n'
    done <"$1"
    [[ $found ]] || text+=$3$'\n'
    printf %s "$text" >"$1"
}

# Single quotes keep any value text. Numbers and booleans stay bare for other readers of the file.
quoted() {
    if [[ $1 == num_tokens || $1 == start_rpc ]] && [[ $2 =~ ^[a-zA-Z0-9]+$ ]]; then
        printf %s "$2"
    else
        printf "'%s'" "${2//\'/\'\'}"
    fi
}

# set_key KEY VALUE, unless the value is empty.
set_key() {
    [[ ! $2 ]] || replace "$conf/cassandra.yaml" "^()$1 *:" "$1: $(quoted "$1" "$2")" '^ +[^ #]'
}

# Sets each NAME from the file NAME_FILE, and keeps both from the node's environment.
read_secrets() {
    local name file text
    for name in "${secret_variables[@]}"; do
        file=${name}_FILE
        if [[ ${!file:-} ]]; then
            [[ ! ${!name:-} ]] || fail "set only one of $name and $file"
            text=$(cat -- "${!file}") && [[ ${text%$'\r'} ]] || fail "the file of $file is empty or cannot be read"
            printf -v "$name" %s "${text%$'\r'}"
        fi
        export -n "$name" "$file"
    done
}

# Bitnami's image has passwords by default, and only it knows the first two variables. Testcontainers
# and files for the official image set CASSANDRA_PASSWORD alone, and then send none.
check_logins() {
    local name
    if [[ ${CASSANDRA_PASSWORD_SEEDER:-}${CASSANDRA_PASSWORD_FILE:-} && ! ${CASSANDRA_AUTHENTICATOR:-} ]]; then
        : "${CASSANDRA_AUTHENTICATOR:=PasswordAuthenticator}" "${CASSANDRA_AUTHORIZER:=CassandraAuthorizer}"
    fi
    if [[ ${CASSANDRA_AUTHENTICATOR:-AllowAll} != *AllowAll* ]]; then
        for name in CASSANDRA_USER CASSANDRA_USERNAME; do
            [[ ${!name:-cassandra} == cassandra ]] ||
                fail "the first superuser is cassandra. Remove $name, and create other roles with CREATE ROLE"
        done
    fi
    [[ ${CASSANDRA_CLIENT_ENCRYPTION:-false} =~ ^(false|no)$ && ${CASSANDRA_INTERNODE_ENCRYPTION:-none} == none ]] ||
        fail "CASSANDRA_CLIENT_ENCRYPTION and CASSANDRA_INTERNODE_ENCRYPTION are not supported. Set up TLS in cassandra.yaml"
}

has_default_authenticator() {
    [[ $(grep -A1 '^# A container serves its network' "$conf/cassandra.yaml") == *AllowAll* ]]
}

# Prints the class that the arguments, the variables or the files name for the key $1, in this order.
# The value in the image's file is no choice.
chosen() {
    local key=$1 name=CASSANDRA_${1^^}
    {
        printf '%s\n' "${@:2}" "${JVM_EXTRA_OPTS:-}" "${JVM_OPTS:-}" | grep -ho "^[^#]*\.$key=[^ ]*" - "$conf"/*.options 2>/dev/null || true
        echo "${!name:-}"
        has_default_authenticator || grep -v '^ *#' "$conf/cassandra.yaml" | grep -A2 "^$key *:"
    } | grep -Eo "(AllowAll|Password|MutualTls\w*|Cassandra)${key^}" | sed -n 1p || true
}

# Notes in the volume whether the key $1 protects it. Succeeds if it did, and only the image's
# default would now end that.
has_lost() {
    local marker=$data/.has-$1
    case $(chosen "$@") in
    AllowAll*) rm -f "$marker" ;;
    ?*) [[ ! -w $data ]] || : >"$marker" ;;
    *) [[ -e $marker && -w $conf/cassandra.yaml ]] && has_default_authenticator && return 0 ;;
    esac
    return 1
}

# A volume that has had passwords or permissions loses them only by a choice.
keep_closed() {
    if has_lost authorizer "$@" && [[ $(chosen authenticator "$@") == [PM]* ]]; then
        CASSANDRA_AUTHORIZER=CassandraAuthorizer
        say "This volume has had permissions, so they stay on. CASSANDRA_AUTHORIZER=AllowAllAuthorizer ends them"
    fi
    if has_lost authenticator "$@"; then
        replace "$conf/cassandra.yaml" '^()authenticator *:' 'authenticator:'
        say "This volume has had passwords, so without an authenticator the node serves only its own container"
    fi
}

# The default password works from outside the container only if the file names it.
write_logins() {
    if ! grep -Eq '^initial_superuser_password *: *[^ #]' "$conf/cassandra.yaml"; then
        set_key initial_superuser_password cassandra
    fi
    set_key initial_superuser_password "${CASSANDRA_PASSWORD:-}"
    set_key cluster_secret "${CASSANDRA_CLUSTER_SECRET:-}"
    set_key authenticator "${CASSANDRA_AUTHENTICATOR:-}"
    set_key authorizer "${CASSANDRA_AUTHORIZER:-}"
}

set_defaults() {
    : "${CASSANDRA_RPC_ADDRESS=0.0.0.0}" "${CASSANDRA_LISTEN_ADDRESS=auto}"
    if [[ $CASSANDRA_LISTEN_ADDRESS == auto ]]; then CASSANDRA_LISTEN_ADDRESS=$(own_address); fi
    : "${CASSANDRA_BROADCAST_ADDRESS=$CASSANDRA_LISTEN_ADDRESS}"
    if [[ $CASSANDRA_BROADCAST_ADDRESS == auto ]]; then CASSANDRA_BROADCAST_ADDRESS=$(own_address); fi
    : "${CASSANDRA_BROADCAST_RPC_ADDRESS:=$CASSANDRA_BROADCAST_ADDRESS}"
    if [[ $CASSANDRA_BROADCAST_RPC_ADDRESS == auto ]]; then CASSANDRA_BROADCAST_RPC_ADDRESS=$(own_address); fi
    # docker run --link NAME:cassandra sets CASSANDRA_NAME.
    if [[ -v CASSANDRA_NAME ]]; then : "${CASSANDRA_SEEDS:=cassandra}"; fi
    : "${CASSANDRA_SEEDS:=$CASSANDRA_BROADCAST_ADDRESS}"
}

write_yaml() {
    local yaml=$conf/cassandra.yaml seeds='^([ -]*)seeds:' key name
    for key in "${yaml_keys[@]}"; do
        name=CASSANDRA_${key^^}
        set_key "$key" "${!name:-}"
    done
    [[ $CASSANDRA_SEEDS ]] || return 0
    if grep -Eq "$seeds" "$yaml"; then
        replace "$yaml" "$seeds" "seeds: $(quoted seeds "$CASSANDRA_SEEDS")"
    elif grep -q '^seed_provider:' "$yaml"; then
        fail "cannot set the seeds in $yaml; give 'seeds:' a line of its own"
    else
        printf '%s\n' 'seed_provider:' '  - class_name: org.apache.cassandra.locator.SimpleSeedProvider' \
            '    parameters:' "      - seeds: $(quoted seeds "$CASSANDRA_SEEDS")" >>"$yaml"
    fi
}

write_rackdc() {
    local file=$conf/cassandra-rackdc.properties key name
    for key in dc rack; do
        name=CASSANDRA_${key^^}
        [[ ${!name:-} ]] || continue
        : >>"$file"
        replace "$file" "^()$key *[=:]" "$key=${!name//\\/\\\\}"
        grep -Eq '^endpoint_snitch:.*(GossipingPropertyFile|Ec2|Cloud)' "$conf/cassandra.yaml" ||
            say "$name has no effect without CASSANDRA_ENDPOINT_SNITCH=GossipingPropertyFileSnitch"
    done
}

# Images before 0.4.0 defaulted to DC1 and RAC1, and a node with data must keep its names. A marker
# tells the volumes that began with today's defaults.
keep_earlier_names() {
    local marker=$data/.default-names-dc1-rack1 file=$conf/cassandra-rackdc.properties
    [[ -f $image_rackdc ]] || return 0
    if [[ ! -e $data/data/MANIFEST ]]; then
        : >"$marker"
    elif [[ ! -e $marker ]] && cmp -s "$file" "$image_rackdc"; then
        printf 'dc=DC1\nrack=RAC1\n' >"$file"
    fi
}

# Continues with a directory in the volume: copies of the two files that this script changes, and
# links to the others.
copy_configuration() {
    local copy=$data/.configuration file
    rm -rf "$copy"
    mkdir -m 700 "$copy"
    for file in "$conf"/*; do
        case ${file##*/} in
        cassandra.yaml | cassandra-rackdc.properties) cat "$file" >"$copy/${file##*/}" ;;
        *) ln -s "$file" "$copy" ;;
        esac
    done
    export CASSANDRA_CONF=$copy
    conf=$copy
}

# Prints the values of the variables for these keys.
values_of() {
    local key name
    for key; do
        name=CASSANDRA_${key^^}
        [[ ${!name:-} != *[[:cntrl:]]* ]] || fail "$name contains a line break or another control character"
        printf %s "${!name:-}"
    done
}

# A read-only cassandra.yaml of the user's own is used as it is, unless a variable must change it,
# and variables for logins leave its addresses alone. Secrets go only into the private copy.
configure() {
    local yaml=$conf/cassandra.yaml given logins secrets is_own=
    read_secrets
    check_logins
    given=$(values_of "${yaml_keys[@]}" seeds dc rack)
    logins=$(values_of authenticator authorizer)
    secrets=$(values_of password cluster_secret)
    [[ -f $yaml ]] || fail "$yaml does not exist"
    [[ -w $yaml || $given ]] || cmp -s "$yaml" "$image_yaml" || is_own=yes
    if [[ $secrets || (! -w $yaml && ($logins || ! $is_own)) ]]; then
        [[ -w $data ]] || fail "$data is not writable, but must take a copy of the configuration. Mount a volume there"
        copy_configuration
    fi
    keep_earlier_names
    keep_closed "$@"
    [[ -w $conf/cassandra.yaml ]] || return 0
    write_logins
    [[ ! $is_own ]] || return 0
    set_defaults
    write_yaml
    write_rackdc
}

if (($# == 0)) || [[ $1 == -* ]]; then set -- cassandra -f "$@"; fi
[[ $1 == cassandra ]] || exec "$@"

# Images before 0.4.0 had their volume here.
if [[ $data == /var/lib/cassandra ]] && grep -q '^[^ ]* /var/lib/ilion[ /]' /proc/mounts; then
    [[ ! -e $data/data/MANIFEST ]] || fail "volumes are mounted at both $data and /var/lib/ilion. Mount only one"
    data=/var/lib/ilion
    export ILION_DATA_DIR=$data
fi
configure "$@"
if [[ ${CASSANDRA_PASSWORD:-} && "$* ${JVM_OPTS:-} ${JVM_EXTRA_OPTS:-}" != *.authenticator=* ]] &&
    grep -q '^authenticator:.*AllowAll' "$conf/cassandra.yaml"; then
    say "CASSANDRA_PASSWORD has no effect without CASSANDRA_AUTHENTICATOR=PasswordAuthenticator. Anyone can connect"
fi
owned=("$data" /var/log/cassandra)
if [[ -d $logs && ! -w $logs ]]; then
    owned=("$data")
    set -- "$1" -Dcassandra.settings.log_to_file=false "${@:2}"
fi
if ((EUID == 0)) && [[ -f $image_rackdc ]]; then
    # A new volume belongs to root. The launcher then runs the node as the data's owner.
    find "${owned[@]}" ! -user 999 -exec chown -h 999:999 {} + ||
        fail "cannot give $data to user 999. Without capabilities, run the container with --user 999"
fi
exec "$@"
