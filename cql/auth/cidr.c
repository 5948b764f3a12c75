/* Networks and their groups, as system_auth.cidr_groups stores them. */
#include "cql/auth/cidr.h"

#include <arpa/inet.h>

#include "cql/auth/auth.h"
#include "cql/terms/types.h"

/* ---- networks ---- */

static cidr with_prefix(cidr c, unsigned bits)
{
    c.prefix_bits = (uint8_t)bits;
    if (bits % 8)
        c.address[bits / 8] &= (uint8_t)(0xff00 >> bits % 8);
    memset(c.address + (bits + 7) / 8, 0, sizeof c.address - (bits + 7) / 8);
    return c;
}

bool cidr_contains(const cidr *network, const cidr *address)
{
    const cidr cut = with_prefix(*address, network->prefix_bits);
    return memcmp(&cut, network, sizeof cut) == 0;
}

bool cidr_parse_address(bytes text, cidr *ret)
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    char copy[INET6_ADDRSTRLEN] = "";
    cidr c = {.size = memchr(text.p, ':', text.n) ? 16 : 4};
    memcpy(copy, text.p, text.n < sizeof copy ? text.n : 0);
    if (inet_pton(c.size == 4 ? AF_INET : AF_INET6, copy, c.address) != 1)
        return false;
    if (c.size == 16 && memcmp(c.address, mapped, sizeof mapped) == 0) {
        memcpy(c.address, c.address + sizeof mapped, 4);
        c.size = 4;
    }
    *ret = with_prefix(c, 8u * c.size);
    return true;
}

int cidr_parse(const char *text, cidr *ret, err_info *e)
{
    const char *slash = strchrnul(text, '/');
    const size_t digits = *slash ? strspn(slash + 1, "0123456789") : 0;
    cidr c;
    if (digits && digits <= 3 && !slash[1 + digits] &&
        cidr_parse_address(bytes_of(text, (size_t)(slash - text)), &c)) {
        const bool mapped = c.size == 4 && strchr(text, ':');
        const long bits = strtol(slash + 1, NULL, 10) - (mapped ? 96 : 0);
        if (bits >= 0 && bits <= c.prefix_bits) {
            *ret = with_prefix(c, (unsigned)bits);
            return 0;
        }
    }
    return err_set(e, ERR_INVALID,
                   "%s is not a valid CIDR String; write an address and a prefix length, as in "
                   "10.0.0.0/8",
                   text);
}

const char *cidr_text(const cidr *c, arena *a)
{
    char address[INET6_ADDRSTRLEN];
    inet_ntop(c->size == 4 ? AF_INET : AF_INET6, c->address, address, sizeof address);
    return arena_printf(a, "%s/%u", address, c->prefix_bits);
}

/* ---- groups ---- */

const cidr_group *cidr_groups_find(const cidr_groups *all, const char *name)
{
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->at[i].name, name) == 0)
            return &all->at[i];
    return NULL;
}

/* -1: no network of the group contains the address. */
static int longest_prefix(const cidr_group *g, const cidr *address)
{
    int longest = -1;
    for (const cidr *c = g->at; c < g->at + g->n; c++)
        if (c->prefix_bits > longest && cidr_contains(c, address))
            longest = c->prefix_bits;
    return longest;
}

cidr_groups cidr_groups_of(const cidr_groups *all, const cidr *address, arena *a)
{
    cidr_groups found = {0, arena_array(a, cidr_group, all->n + 1)};
    int longest = 0;
    for (unsigned i = 0; i < all->n; i++) {
        const int bits = longest_prefix(&all->at[i], address);
        if (bits > longest)
            found.n = 0, longest = bits;
        if (bits == longest)
            found.at[found.n++] = all->at[i];
    }
    return found;
}

const char *cidr_groups_text(const cidr_groups *all, arena *a)
{
    buf b = {0};
    for (unsigned i = 0; i < all->n; i++)
        buf_printf(&b, "%s%s", i ? ", " : "", all->at[i].name);
    return arena_printf(a, "[%s]", buf_finish_str(&b, a));
}

/* ---- stored groups ---- */

static const type *networks_type(arena *a)
{
    const type **fields = arena_array(a, const type *, 2);
    fields[0] = type_native(TYPE_INET);
    fields[1] = type_native(TYPE_SMALLINT);
    return type_set(a, type_tuple(a, fields, 2), true);
}

/* Superusers can write any tuple into the table; one that is no network matches nothing. */
static bool read_network(const type *tuple, bytes stored, arena *a, cidr *ret)
{
    elements it;
    bytes address, bits;
    if (elements_open(tuple, stored, &it, NULL) < 0 || !elements_next(&it, &address) ||
        !elements_next(&it, &bits) || !address.n || bits.n != 2)
        return false;
    const char *ip = type_to_text(a, tuple->args[0], address, false);
    return cidr_parse(arena_printf(a, "%s/%u", ip, get_be16(bits.p)), ret, NULL) == 0;
}

static cidr_group read_group(const bytes *values, arena *a)
{
    const type *set = networks_type(a);
    cidr_group g = {.name = arena_str(a, values[0])};
    elements it;
    bytes stored;
    if (!values[1].p || elements_open(set, values[1], &it, NULL) < 0)
        return g;
    g.at = arena_array(a, cidr, (size_t)it.left + 1);
    while (elements_next(&it, &stored))
        g.n += read_network(set->args[0], stored, a, &g.at[g.n]);
    return g;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const cidr_group *)a)->name, ((const cidr_group *)b)->name);
}

int co_fn cidr_groups_read(cql *q, request *rq, cidr_groups *ret)
{
    cql_result all;
    int r =
        auth_query(q, rq, "SELECT cidr_group, cidrs FROM system_auth.cidr_groups", NO_VALUES, &all);
    if (r < 0)
        return r;
    *ret = (cidr_groups){(unsigned)all.n_rows, arena_array(rq->arena, cidr_group, all.n_rows + 1)};
    for (size_t i = 0; i < all.n_rows; i++)
        ret->at[i] = read_group(all.values + 2 * i, rq->arena);
    qsort(ret->at, ret->n, sizeof *ret->at, by_name);
    return 0;
}

static bytes co_fn networks_value(const cidr_group *g, arena *a)
{
    const type *set = networks_type(a);
    bytes *items = arena_array(a, bytes, g->n + 1);
    for (unsigned i = 0; i < g->n; i++) {
        const uint8_t bits[] = {0, g->at[i].prefix_bits};
        const bytes fields[] = {bytes_of(g->at[i].address, g->at[i].size), bytes_of(bits, 2)};
        items[i] = elements_build(a, set->args[0], fields, 2);
    }
    return term_collection(a, set, items, g->n);
}

int co_fn cidr_group_write(cql *q, request *rq, const cidr_group *g)
{
    const bytes values[] = {networks_value(g, rq->arena), bytes_str(g->name)};
    int r = g->n ? auth_query(q, rq,
                              "UPDATE system_auth.cidr_groups SET cidrs = ? WHERE cidr_group = ?",
                              VALUES(values), NULL)
                 : auth_query(q, rq, "DELETE FROM system_auth.cidr_groups WHERE cidr_group = ?",
                              VALUE(values[1]), NULL);
    q->auth->changes++;
    return r;
}
