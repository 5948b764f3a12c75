#include "coordinator/stream/rebuild_scope.h"

#include "coordinator/coordinator.h"
#include "coordinator/stream/stream_plan.h"

bool rebuild_allows_sender(const rebuild_scope *s, const ring *r, uint16_t sender)
{
    const endpoint *e = &r->endpoints[sender];
    bool named = !s->n_sources;
    for (unsigned i = 0; i < s->n_sources; i++)
        named |= !strcmp(s->sources[i], e->address);
    return named && sender != r->local && (!s->dc || !strcmp(e->dc, s->dc)) &&
           !(s->exclude_local_dc && !strcmp(e->dc, r->endpoints[r->local].dc));
}

/* ---- token ranges ---- */

/* Parses the token between the characters `open` and `close`, and leaves *text at the latter. */
static bool parse_bound(partitioner p, const char **text, const char delimiters[2], arena *a,
                        bytes *ret)
{
    const char *end = **text == delimiters[0] ? strchr(*text + 1, delimiters[1]) : NULL;
    if (!end)
        return false;
    const char *start = *text + 1 + strspn(*text + 1, " ");
    bytes digits = bytes_of(start, (size_t)(end - start)), token;
    while (digits.n && digits.p[digits.n - 1] == ' ')
        digits.n--;
    if (!digits.n || token_from_text(p, digits, a, &token, NULL) < 0)
        return false;
    buf bound = {0};
    key_encode_token_bound(p, token, true, &bound);
    *ret = buf_finish(&bound, a);
    *text = end;
    return true;
}

int rebuild_parse_ranges(partitioner p, const char *text, arena *a, key_ranges *ret, err_info *err)
{
    const key_ranges all = {&KEY_RANGE_ALL, 1};
    key_ranges others = all; /* subtracting sorts the ranges and merges those that overlap */
    const char *at = text + strspn(text, " ");
    do {
        key_range k;
        if (!parse_bound(p, &at, "(,", a, &k.from) || !parse_bound(p, &at, ",]", a, &k.to))
            return err_set(err, ERR_INVALID,
                           "'%.200s' is not a list of token ranges such as (1,100],(200,300]",
                           text);
        key_range wrapped[] = {{BYTES_EMPTY, k.to}, {k.from, BYTES_NULL}};
        bool wraps = bytes_cmp(k.from, k.to) >= 0;
        others =
            key_ranges_subtract(others, wraps ? (key_ranges){wrapped, 2} : (key_ranges){&k, 1}, a);
        at += 1 + strspn(at + 1, ", ");
    } while (*at);
    *ret = key_ranges_subtract(all, others, a);
    return 0;
}

/* ---- checks ---- */

static int check_senders(const rebuild_scope *s, const ring *r, err_info *err)
{
    bool in_dc = !s->dc;
    for (unsigned i = 0; i < r->n_endpoints && !in_dc; i++)
        in_dc = i != r->local && !strcmp(r->endpoints[i].dc, s->dc);
    if (!in_dc)
        return err_set(err, ERR_INVALID, "There is no other node in data center '%s'", s->dc);
    if (s->dc && s->exclude_local_dc && !strcmp(s->dc, r->endpoints[r->local].dc))
        return err_set(err, ERR_INVALID,
                       "Cannot set source data center to be local data center, when "
                       "excludeLocalDataCenter flag is set");
    for (unsigned k = 0; k < s->n_sources; k++) {
        unsigned i = 0;
        while (i < r->n_endpoints && strcmp(r->endpoints[i].address, s->sources[k]) != 0)
            i++;
        if (i == r->n_endpoints)
            return err_set(err, ERR_INVALID, "Unknown host specified %s", s->sources[k]);
        if (i == r->local)
            return err_set(err, ERR_INVALID,
                           "This host was specified as a source for rebuilding. Sources for a "
                           "rebuild can only be other nodes in the cluster.");
        if (!r->endpoints[i].alive)
            return err_set(err, ERR_UNAVAILABLE, "The source %s is down", s->sources[k]);
    }
    return 0;
}

/* What a rebuild with this scope would leave out of the ranges. */
static key_ranges without_planned(key_ranges ranges, const stream_plan_input *q, arena *a)
{
    stream_plan plan = stream_plan_make(q, a);
    for (unsigned i = 0; i < plan.n; i++)
        ranges = key_ranges_subtract(ranges, plan.sources[i].ranges, a);
    return ranges;
}

static int check_keyspace(const rebuild_scope *s, const ring *r, const keyspace *ks, err_info *err)
{
    const key_ranges all = {&KEY_RANGE_ALL, 1};
    stream_plan_input q = {r, ring_replication(r, ks), STREAM_REBUILD};
    arena a;
    arena_init(&a, 4096);
    key_ranges unshared = without_planned(all, &q, &a);
    key_ranges shared = key_ranges_subtract(all, unshared, &a);
    q.scope = s;
    int result = 0;
    if (key_ranges_subtract(s->ranges, shared, &a).n)
        result = err_set(err, ERR_INVALID,
                         "The specified token ranges are not all owned by this node and another "
                         "replica in keyspace %s; see nodetool describering",
                         ks->name);
    else if (without_planned(s->ranges.n ? s->ranges : shared, &q, &a).n)
        result = err_set(err, ERR_INVALID,
                         "Unable to find sufficient sources for streaming keyspace %s: some ranges "
                         "have no replica among the allowed nodes",
                         ks->name);
    arena_done(&a);
    return result;
}

int rebuild_check_scope(const rebuild_scope *s, const ring *r, const schema *tables, err_info *err)
{
    const keyspace *named = s->keyspace ? schema_keyspace(tables, s->keyspace) : NULL;
    if (s->keyspace && !named)
        return err_set(err, ERR_NOT_FOUND, "Keyspace [%s] does not exist.", s->keyspace);
    if (named && !keyspace_is_replicated(named))
        return err_set(err, ERR_INVALID, "Keyspace %s has no replicas on other nodes", named->name);
    if (s->ranges.n && !named)
        return err_set(err, ERR_INVALID, "Cannot specify tokens without keyspace.");
    int result = check_senders(s, r, err);
    if (result < 0 || named)
        return result < 0 ? result : check_keyspace(s, r, named, err);
    /* A rebuild that names only a data center skips the keyspaces that have no replicas there. */
    bool strict = s->n_sources || s->exclude_local_dc;
    for (unsigned i = 0; i < tables->n_keyspaces && strict && result == 0; i++)
        if (keyspace_is_replicated(tables->keyspaces[i]) &&
            !keyspace_is_system(tables->keyspaces[i]->name))
            result = check_keyspace(s, r, tables->keyspaces[i], err);
    return result;
}
