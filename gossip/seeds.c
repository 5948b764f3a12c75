#include "gossip/seeds.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "gossip/members.h"
#include "runtime/background.h"

enum {
    /* Addresses change most around a start, when the other nodes start too. */
    EAGER_US = 60000000,
    EAGER_PERIOD_US = 1000000,
    PERIOD_US = 10000000,
};

typedef struct seed {
    char *name;
    bool is_literal, failed;
    host_addresses addresses;
} seed;

struct seeds {
    env *env;
    void (*changed)(void *arg);
    void *arg;
    int64_t created_us;
    bool looked_up;
    background tasks;
    size_t n;
    seed all[];
};

static bool has_address(const host_addresses *list, const char *address)
{
    for (unsigned i = 0; i < list->n; i++)
        if (strcmp(list->ips[i], address) == 0)
            return true;
    return false;
}

/* Name servers rotate their answers. */
static bool are_same(const host_addresses *a, const host_addresses *b)
{
    bool same = a->n == b->n;
    for (unsigned i = 0; i < a->n && same; i++)
        same = has_address(b, a->ips[i]);
    return same;
}

static void log_addresses(const seeds *s, const seed *x)
{
    buf text = {0};
    for (unsigned i = 0; i < x->addresses.n; i++)
        buf_printf(&text, " /%s", x->addresses.ips[i]);
    log_info(s->env->log, "Seed %s resolves to%.*s", x->name, (int)text.n, (const char *)text.p);
    buf_done(&text);
}

static void co_fn look_up(seeds *s, seed *x)
{
    host_addresses found;
    err_info err = {0};
    bool failed = env_resolve(s->env, x->name, &found, &err) < 0;
    if (failed && !x->failed)
        log_warn(s->env->log, "Cannot resolve seed %s; retrying", err.text);
    x->failed = failed;
    if (failed || are_same(&found, &x->addresses))
        return;
    x->addresses = found;
    log_addresses(s, x);
    s->changed(s->arg);
}

/* Resolves the seeds' host names. Returns the time until they are resolved again. */
static int64_t co_fn look_up_all(void *arg)
{
    seeds *s = arg;
    for (size_t i = 0; i < s->n && !background_is_stopping(&s->tasks); i++)
        if (!s->all[i].is_literal)
            look_up(s, &s->all[i]);
    s->looked_up = true;
    env_signal_change(s->env);
    return env_mono_us(s->env) < s->created_us + EAGER_US ? EAGER_PERIOD_US : PERIOD_US;
}

seeds *seeds_new(env *home, const char *const *names, size_t n, void (*changed)(void *arg),
                 void *arg)
{
    seeds *s = xzalloc(sizeof *s + n * sizeof *s->all);
    *s = (seeds){home, changed, arg, env_mono_us(home), .looked_up = true, .n = n};
    background_init(&s->tasks, home);
    for (size_t i = 0; i < n; i++) {
        seed *x = &s->all[i];
        uint8_t order[17];
        x->name = xstrdup(names[i]);
        x->is_literal = address_order(x->name, order);
        if (x->is_literal)
            strncpy(x->addresses.ips[x->addresses.n++], x->name, sizeof *x->addresses.ips - 1);
        s->looked_up &= x->is_literal;
    }
    if (!s->looked_up)
        background_repeat(&s->tasks, 0, look_up_all, s);
    return s;
}

void co_fn seeds_free(seeds *s)
{
    background_stop(&s->tasks);
    for (size_t i = 0; i < s->n; i++)
        free(s->all[i].name);
    free(s);
}

size_t seeds_addresses(const seeds *s, arena *a, const char ***ret)
{
    const char **list = arena_array(a, const char *, (HOST_ADDRESSES_MAX * s->n) + 1);
    size_t n = 0;
    for (const seed *x = s->all; x < s->all + s->n; x++)
        for (unsigned i = 0; i < x->addresses.n; i++)
            list[n++] = arena_strdup(a, x->addresses.ips[i]);
    *ret = list;
    return n;
}

const char *seeds_text(const seeds *s, arena *a)
{
    const char **addresses, *text = "";
    for (size_t i = 0, n = seeds_addresses(s, a, &addresses); i < n; i++)
        text = arena_printf(a, "%s%s%s", text, i ? "," : "", addresses[i]);
    return text;
}

bool seeds_looked_up(const seeds *s)
{
    return s->looked_up;
}

const char *seeds_unresolved(const seeds *s)
{
    for (const seed *x = s->all; x < s->all + s->n; x++)
        if (!x->addresses.n)
            return x->name;
    return NULL;
}

seed_role seeds_role(const seeds *s, const char *address)
{
    seed_role role = {0};
    for (const seed *x = s->all; x < s->all + s->n; x++) {
        bool listed = has_address(&x->addresses, address);
        role.named |= listed && x->addresses.n == 1;
        role.pooled |= listed && x->addresses.n > 1;
        role.first |= listed && x == s->all;
    }
    return role;
}
