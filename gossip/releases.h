/* releases.h: which release a peer runs, and whether this node can share a ring with it.
 *
 * The table is base/releases.def. A feature that the previous release would misread
 * waits until all members run this one (coordinator/cluster/features.h).
 *
 * Thread: pure functions.
 * Manual: docs/internals/releases.md.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/errors.h"
#include "base/release_number.h"

/* The newest release that fits what a node gossips. A later release counts as this one. */
release_number release_of_net_version(bytes value);
/* The same by the highest protocol version of a handshake. Releases 0.4.0 and 0.5.0 share one, so
 * `is_extended` says whether the handshake had the fields that 0.5.0 added. */
release_number release_of_handshake(uint8_t protocol, bool is_extended);

unsigned release_net_version(release_number r);
const char *release_version_text(release_number r); /* such as "0.5.0" */

/* Whether it is a known release before the previous one. */
bool release_is_too_old(release_number r);
/* Returns ERR_REFUSED, with a message that names the peer and the two ways to upgrade. */
int release_refuse(release_number r, const char *peer, err_info *err);
