/* no_effect.c: settings that have no effect. Each is named in the log, or stops the start if it
 * asks for a protection. Their values are not logged, because any of them may be a secret. */
#include <strings.h>

#include "base/must.h"
#include "config/internal.h"

enum { LINE_BYTES = 1500, NAME_BYTES = 200 };

bool config_is_secret(const char *name)
{
    return strcasestr(name, "password") || strcasestr(name, "private_key") ||
           strcasestr(name, "secret");
}

/* "password:x" without the blank is one word for YAML, and so is -Dpassword:x for the shell. */
const char *config_printable_name(config *c, const char *name)
{
    size_t n = strcspn(name, ":= \t\n");
    return arena_printf(&c->mem, "%.*s%s", (int)(n < NAME_BYTES ? n : NAME_BYTES), name,
                        name[n] ? "..." : "");
}

void config_note_no_effect(config *c, const config_where *w)
{
    config_list *l = w->file ? &c->state->idle : &c->state->idle_properties;
    config_list_add(c, l, config_printable_name(c, w->name));
}

/* ---- protections ---- */

bool config_is_off(const config_key *k, const char *text)
{
    static const char package[] = "org.apache.cassandra.";
    bool on;
    if (!strcmp(k->def, "null"))
        return !*text;
    if (!strncmp(text, package, sizeof package - 1))
        text = strrchr(text, '.') + 1;
    if (config_parse_bool(text, &on))
        text = on ? "true" : "false";
    return config_choice_of(k->def, text, NULL) >= 0;
}

int config_refuse(const config_key *k, const char *text, const config_where *w, err_info *e)
{
    if (!strcmp(k->def, "null"))
        return config_fail(e, w, "is not supported; remove it, and %s", k->instead);
    return config_fail(e, w, "'%.100s' is not supported; use %.*s, and %s", text,
                       (int)strcspn(k->def, " "), k->def, k->instead);
}

int config_set_refused(config *c, const config_key *k, const char *text, const config_where *w,
                       err_info *e)
{
    bool on;
    if (!config_is_off(k, text))
        return config_refuse(k, text, w, e);
    /* A switch that is set to this node's fixed behavior is in effect, except for those of JMX. */
    if (!w->file || !config_parse_bool(text, &on))
        config_note_no_effect(c, w);
    return 0;
}

/* ---- the log ---- */

void config_warn_no_effect(config *c, const char *source, const config_list *names)
{
    for (size_t i = 0; i < names->n;) {
        const char *line = names->p[i++];
        for (; i < names->n && strlen(line) < LINE_BYTES; i++)
            line = arena_printf(&c->mem, "%s, %s", line, names->p[i]);
        config_warn(c, "%s: has no effect in Ilion: %s", source, line);
    }
}

void config_note_later(config *c)
{
    for (size_t i = 0; i < config_n_keys; i++) {
        const config_key *k = &config_keys[i];
        const struct config_set *s = &c->state->row[i];
        if (k->type >= T_MAP || k->how == ACTS || !s->set)
            continue;
        const char *value = config_value_text(c, k, &c->mem);
        config_list_add(c, s->line ? &c->state->idle : &c->state->idle_properties,
                        value ? arena_printf(&c->mem, "%s: %s", s->given, value) : s->given);
    }
}
