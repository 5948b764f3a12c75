#include "gossip/releases.h"

#include <stdlib.h>

static const struct {
    const char *version;
    uint8_t net_version, protocol;
} releases[] = {
    [RELEASE_UNKNOWN] = {"unknown"},
#define RELEASE(name, version, net_version, protocol) [name] = {version, net_version, protocol},
#include "base/releases.def"
#undef RELEASE
};

release_number release_of_net_version(bytes value)
{
    char text[24] = "";
    if (value.n)
        memcpy(text, value.p, value.n < sizeof text ? value.n : sizeof text - 1);
    const long net_version = strtol(text, NULL, 10);
    release_number r = RELEASE_CURRENT;
    while (r > RELEASE_UNKNOWN && releases[r].net_version > net_version)
        r--;
    return r;
}

release_number release_of_handshake(uint8_t protocol, bool is_extended)
{
    release_number r = RELEASE_CURRENT;
    while (r > RELEASE_UNKNOWN && releases[r].protocol > protocol)
        r--;
    return r == RELEASE_0_5 && !is_extended ? RELEASE_0_4 : r;
}

unsigned release_net_version(release_number r)
{
    return releases[r].net_version;
}

const char *release_version_text(release_number r)
{
    return releases[r].version;
}

bool release_is_too_old(release_number r)
{
    return r != RELEASE_UNKNOWN && r < RELEASE_PREVIOUS;
}

int release_refuse(release_number r, const char *peer, err_info *err)
{
    const char *current = releases[RELEASE_CURRENT].version;
    return err_set(err, ERR_REFUSED,
                   "/%s runs Ilion %s, and %s shares a ring only with %s. Upgrade all nodes to "
                   "each release in turn, or stop all nodes and start them on %s",
                   peer, releases[r].version, current, releases[RELEASE_PREVIOUS].version, current);
}
