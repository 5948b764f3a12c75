#include "cql/auth/directory_names.h"

#include <unicase.h>

#include "base/unicode.h"
#include "cql/auth/auth.h"

static bool is_of_directory(bytes identity)
{
    const size_t n = strlen(DIRECTORY_PREFIX);
    return identity.n > n && memcmp(identity.p, DIRECTORY_PREFIX, n) == 0;
}

/* Folding changes a length at most threefold. Comparing the lengths first keeps a client's long
 * name from being folded once for each row. */
static bool is_spelling(bytes stored, bytes given)
{
    enum { LENGTH_RATIO_MAX = 9 };
    int order;
    return is_of_directory(stored) && given.n <= LENGTH_RATIO_MAX * stored.n &&
           u8_casecmp(stored.p, stored.n, given.p, given.n, NULL, NULL, &order) == 0 && order == 0;
}

int co_fn directory_name_spellings(cql *q, const request *rq, bytes identity,
                                   identity_bindings *ret)
{
    identity_bindings found = {0};
    cql_result all = {0};
    const int r = is_of_directory(identity) && unicode_is_valid(identity)
                      ? auth_query(q, rq, "SELECT identity, role FROM system_auth.identity_to_role",
                                   NO_VALUES, &all)
                      : 0;
    if (r < 0)
        return r;
    for (size_t i = 0; i < all.n_rows; i++) {
        const bytes stored = all.values[2 * i], role = all.values[2 * i + 1];
        if (role.p && is_spelling(stored, identity))
            *array_add(rq->arena, found.at, found.n) =
                (identity_binding){stored, arena_str(rq->arena, role)};
    }
    *ret = found;
    return 0;
}
