/* releases.h: which release has which feature (features.def), and which release a peer runs.
 *
 * Code that must work beside earlier releases names a feature, never a release. It asks one member
 * (endpoint_has_feature) or all (ring_has_feature, coordinator/cluster/features.h). Only the choice
 * of a message's encoding asks the connection, which notices a restart before gossip does.
 *
 * Thread: pure functions.
 * Manual: docs/internals/releases.md.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* X(name, the NET_VERSION that it gossips, its highest internode protocol version), oldest first.
 */
#define RELEASES(X)                                                                                \
    X(RELEASE_0_1, 7, 1)                                                                           \
    X(RELEASE_0_2, 7, 6)                                                                           \
    X(RELEASE_0_3, 8, 7)                                                                           \
    X(RELEASE_0_4, 9, 8)                                                                           \
    X(RELEASE_0_5, 10, 8)

typedef enum release_number {
    RELEASE_UNKNOWN, /* has no feature */
#define X(name, ...) name,
    RELEASES(X)
#undef X
        RELEASE_END,
    RELEASE_CURRENT = RELEASE_END - 1
} release_number;

typedef enum release_feature {
#define FEATURE(name, ...) FEATURE_##name,
#include "gossip/features.def"
#undef FEATURE
} release_feature;

/* The newest release that fits what a node gossips and the protocol version of a connection to it
 * (0: none is known). A release after this one counts as this one. */
release_number release_identify(long net_version, uint8_t protocol);
unsigned release_net_version(release_number r);

bool release_has_feature(release_number r, release_feature f);
/* Whether a connection of this protocol version (0: none) proves the feature. Only for the features
 * of a release that raised the protocol version. */
bool protocol_has_feature(uint8_t protocol, release_feature f);
const char *release_feature_text(release_feature f);
