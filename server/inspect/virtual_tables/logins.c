/* Virtual tables of authentication: the roles whose passwords and rights are cached, and CIDR
 * checks. */
#include "cql/auth/cidr.h"
#include "cql/auth/users.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

static void each_user(virtual_rows *v, void (*put)(virtual_rows *v, const user *u))
{
    auth *a = v->x->q->auth;
    const map_slot *s;
    pthread_mutex_lock(&a->lock);
    for (size_t i = 0; (s = map_next(&a->users, &i));)
        put(v, s->value);
    pthread_mutex_unlock(&a->lock);
}

static void put_login(virtual_rows *v, const user *u)
{
    if (u->login.of.exists)
        virtual_row_text(v, u->name, NULL, NULL);
}

static void put_role(virtual_rows *v, const user *u)
{
    if (u->latest)
        virtual_row_text(v, u->name, NULL, NULL);
}

static void put_resources(virtual_rows *v, const user *u)
{
    const map_slot *s;
    for (size_t i = 0; u->latest && (s = map_next(&u->latest->granted, &i));) {
        bytes key[] = {arena_copy(v->a, bytes_str(u->name)), arena_copy(v->a, s->key)};
        virtual_row(v, key, NULL);
    }
}

void fill_credentials_cache_keys(virtual_rows *v)
{
    each_user(v, put_login);
}

void fill_roles_cache_keys(virtual_rows *v)
{
    each_user(v, put_role);
}

/* A role's data centers are cached with its other rights. */
void fill_network_permissions_cache_keys(virtual_rows *v)
{
    if (v->x->q->auth->params.datacenters)
        each_user(v, put_role);
}

void fill_permissions_cache_keys(virtual_rows *v)
{
    each_user(v, put_resources);
}

void fill_cidr_counts(virtual_rows *v)
{
    cidr_figures f = cidr_get_figures(v->x->q, v->a);
    for (unsigned i = 0; i < f.n_counts; i++) {
        virtual_row_text(v, f.counts[i].name, NULL, NULL);
        virtual_int(v, "value", (int64_t)f.counts[i].value);
    }
}

void fill_cidr_latencies(virtual_rows *v)
{
    cidr_figures f = cidr_get_figures(v->x->q, v->a);
    for (unsigned i = 0; i < CIDR_LATENCIES; i++) {
        virtual_row_text(v, f.latencies[i].name, NULL, NULL);
        for (unsigned k = 0; k < CIDR_PERCENTILES; k++)
            virtual_double(v, cidr_percentile_names[k], f.latencies[i].ns[k]);
    }
}
