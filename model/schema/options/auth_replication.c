#include "model/schema/options/auth_replication.h"

#include "model/schema/schema_internal.h"

options auth_replication_options(const replication *r, arena *a)
{
    option *all = arena_array(a, option, r->n_dcs + 2);
    unsigned n = 0;
    all[n++] = (option){"class", replication_class(r->strategy)};
    if (r->strategy != STRATEGY_NETWORK_TOPOLOGY)
        all[n++] = (option){"replication_factor", arena_printf(a, "%d", r->factor)};
    for (unsigned i = 0; i < r->n_dcs; i++)
        all[n++] = (option){r->dcs[i].dc, arena_printf(a, "%d", r->dcs[i].factor)};
    return options_sorted(a, all, n);
}
