# cassandra.in.sh: where things are. bin/cassandra reads it; a copy named by $CASSANDRA_INCLUDE is
# read instead. What is set already stays.

# The checkout or the installed prefix.
if [ -z "$CASSANDRA_HOME" ]; then
    CASSANDRA_HOME="$(cd "$here/.." && pwd -P)"
fi

# The directory of cassandra.yaml.
if [ -z "$CASSANDRA_CONF" ]; then
    if [ -d "$CASSANDRA_HOME/conf" ]; then
        CASSANDRA_CONF="$CASSANDRA_HOME/conf"
    elif [ -d "$CASSANDRA_HOME/etc/ilion" ]; then
        CASSANDRA_CONF="$CASSANDRA_HOME/etc/ilion"
    else
        CASSANDRA_CONF="/etc/ilion"
    fi
fi

# An installed program keeps its data where the system wants it; a checkout in data/ and logs/.
if [ -d "$CASSANDRA_HOME/libexec/ilion" ]; then
    var="$CASSANDRA_HOME/var"
    case "$(cd "$CASSANDRA_HOME" && pwd -P)" in
    / | /usr) var=/var ;;
    esac
    : "${ILION_DATA_DIR:=$var/lib/ilion}" "${CASSANDRA_LOG_DIR:=$var/log/ilion}"
fi

# Files that root created in the package's data directory would keep the service from starting.
if [ "$CASSANDRA_CONF" = /etc/ilion ] && [ "$(id -u)" = 0 ] &&
    [ "$(stat -L -c %U "$ILION_DATA_DIR" 2>/dev/null)" = ilion ]; then
    as_owner='setpriv --reuid=ilion --regid=ilion --init-groups'
fi

# Ilion needs no Java. Cluster launchers look here for the versions that will do: any.
java_versions_supported=7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25
