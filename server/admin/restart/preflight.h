/* preflight.h: whether a node can start with a configuration on this machine.
 *
 * Every start runs this check first, and so do --check-config and a requested restart. Whatever
 * setting can fail a start belongs here or in config_check. The check changes nothing, and contacts
 * no other machine.
 *
 * Thread: worker 0. Not in a simulation: it asks the real file system for permissions.
 */
#pragma once
#include "config/config.h"
#include "runtime/env.h"

/* `running` is the configuration of a node that may hold its ports now; NULL: there is none. */
int co_fn preflight_check(env *home, const config *c, const config *running, err_info *err);
