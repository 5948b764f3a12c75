#include "gossip/releases.h"

#include "base/must.h"

static const struct {
    uint8_t net_version, protocol;
} releases[] = {
#define X(name, net_version, protocol) [name] = {net_version, protocol},
    RELEASES(X)
#undef X
};

static const struct {
    release_number since;
    const char *text;
} features[] = {
#define FEATURE(name, since, text) [FEATURE_##name] = {since, text},
#include "gossip/features.def"
#undef FEATURE
};

release_number release_identify(long net_version, uint8_t protocol)
{
    release_number r = RELEASE_CURRENT;
    while (r > RELEASE_UNKNOWN &&
           (releases[r].net_version > net_version || (protocol && releases[r].protocol > protocol)))
        r--;
    return r;
}

unsigned release_net_version(release_number r)
{
    return releases[r].net_version;
}

bool release_has_feature(release_number r, release_feature f)
{
    return r >= features[f].since;
}

bool protocol_has_feature(uint8_t protocol, release_feature f)
{
    release_number since = features[f].since;
    must(releases[since].protocol > releases[since - 1].protocol);
    return protocol >= releases[since].protocol;
}

const char *release_feature_text(release_feature f)
{
    return features[f].text;
}
