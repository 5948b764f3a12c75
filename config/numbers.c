/* Single values as numbers and as text, for the settings that can change at run time. */
#include "base/must.h"
#include "config/internal.h"

/* Settings that have no key, or whose key accepts more values than a change at run time does. */
static const config_key run_time_keys[] = {
    {.name = "hinted_handoff_enabled", .type = T_BOOL},
    {.name = "hinted_handoff_paused", .type = T_BOOL},
    {.name = "trace_probability", .type = T_REAL},
    {.name = "log_level", .type = T_ENUM, .choices = "DEBUG INFO WARN ERROR"},
};

/* The field of a key with offset 0. */
typedef union single_value {
    config config;
    bool flag;
    int choice;
    int64_t amount;
    double real;
} single_value;

static config_key key_of(const char *name)
{
    const config_key *found = config_key_find(name);
    for (size_t i = 0; i < ARRAY_LEN(run_time_keys); i++)
        if (strcmp(run_time_keys[i].name, name) == 0)
            found = &run_time_keys[i];
    must(found && (found->type <= T_REAL || found->type == T_ENUM));
    config_key k = *found;
    k.offset = 0;
    return k;
}

int config_number_parse(const char *name, const char *text, double highest, double *ret,
                        err_info *e)
{
    config_key k = key_of(name);
    double lowest = k.lo;
    single_value v;
    err_info why = {0};
    k.lo = -(k.hi = (double)HIGH); /* checked below, with a message that has the units */
    if (config_value_set(&v.config, &k, NULL, text, &(config_where){.name = name}, &why) < 0)
        return err_set(e, ERR_INVALID, "%s", why.text + strlen("-D"));
    double number = k.type == T_BOOL   ? v.flag
                    : k.type == T_ENUM ? v.choice
                    : k.type == T_REAL ? v.real
                                       : (double)v.amount;
    if (number >= lowest && number <= highest) {
        *ret = number;
        return 0;
    }
    arena a;
    arena_init(&a, 256);
    err_set(e, ERR_INVALID, "%s: %s is not between %s and %s", name, text,
            config_number_text(name, lowest, &a), config_number_text(name, highest, &a));
    arena_done(&a);
    return ERR_INVALID;
}

const char *config_number_text(const char *name, double number, arena *a)
{
    config_key k = key_of(name);
    single_value v;
    if (k.type == T_BOOL)
        v.flag = number != 0;
    else if (k.type == T_ENUM)
        v.choice = (int)number;
    else if (k.type == T_REAL)
        v.real = number;
    else
        v.amount = (int64_t)number;
    return config_value_text(&v.config, &k, a);
}

const char *config_number_choices(const char *name)
{
    config_key k = key_of(name);
    return k.type == T_BOOL ? "true false" : k.choices;
}
