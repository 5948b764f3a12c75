/* masks.c: makes sure that a side answers with a table's values, and not with their masks.
 *
 * A response does not show whether it is masked, and masks and grants can change at any time. So
 * both are checked after each page, before its rows are used.
 */
#include "base/clock.h"
#include "base/real.h"
#include "base/text.h"
#include "base/unicode.h"
#include "tools/migrate/layout.h"

enum { DEFAULT_VALIDITY_S = 2, CACHE_WAIT_MAX_S = 60 };

typedef struct mask_check {
    layout *table;
    side *side;
    const char *user;
    mask_state *state;
    arena arena;
} mask_check;

/* LIST shows the stored grants, but SELECT goes by the node's cache of them. So does the right to
 * filter by a masked column, which is checked before the null value is refused. */
static bool is_still_masked(mask_check *x, const char *column)
{
    arena *a = &x->arena;
    const char *name = text_quote(a, column, '"');
    const char *text = arena_printf(a, "SELECT %s FROM %s WHERE %s = ? LIMIT 1 ALLOW FILTERING",
                                    name, x->table->quoted, name);
    return side_send(x->side, text, (bytes[]){BYTES_NULL}, 1, NO_TIMESTAMP, a,
                     &(native_response){0}, &(err_info){0}) == ERR_UNAUTHORIZED;
}

static int has_grant(mask_check *x, const char *permission, err_info *e)
{
    const char *query = arena_printf(&x->arena, "LIST %s ON TABLE %s OF %s", permission,
                                     x->table->quoted, text_quote(&x->arena, x->user, '\''));
    return side_has_row(x->side, query, NULL, &x->arena, e);
}

/* A role may lack the permission to read the setting. */
static double validity_s(mask_check *x, const char *setting)
{
    const char *value = side_setting(x->side, setting, &x->arena, &(err_info){0});
    char *unit = "";
    double n = value && *value ? real_scan(value, false, &unit) : DEFAULT_VALIDITY_S;
    return n * (!strcmp(unit, "ms") ? 0.001
                : *unit == 'm'      ? 60
                : *unit == 'h'      ? 3600
                : *unit == 'd'      ? 86400
                                    : 1);
}

/* SELECT_MASKED also passes is_still_masked(). For a role that has it, only the age of the grant
 * shows that UNMASK is in the cache. */
static int await_cache(mask_check *x, err_info *e)
{
    int r = has_grant(x, "SELECT_MASKED", e);
    if (r <= 0)
        return r;
    if (x->state->is_required)
        return err_set(e, ERR_INVALID, "its masks or grants have changed; run the command again");
    const double wait_s = validity_s(x, "permissions_validity") + validity_s(x, "roles_validity");
    if (wait_s > CACHE_WAIT_MAX_S)
        return err_set(e, ERR_INVALID,
                       "the %s caches permissions for %.0f s, and may still mask its columns; log "
                       "in as a superuser, or revoke SELECT_MASKED from %s",
                       x->side->name, wait_s, x->user);
    unicode_fprintf(stderr, "%s: waiting %.0f s for the permissions cache of the %s\n",
                    x->table->name, wait_s, x->side->name);
    clock_sleep_s(wait_s);
    return 0;
}

static int require_grant(mask_check *x, err_info *e)
{
    int r = side_is_superuser(x->side, &x->arena, e);
    if (r > 0)
        return 0;
    if (r == 0 && (r = has_grant(x, "UNMASK", e)) == 0)
        return err_set(e, ERR_INVALID, "it has masked columns; grant UNMASK on it to %s on the %s",
                       x->user, x->side->name);
    if (r > 0 && !x->state->is_cached)
        x->state->is_cached = (r = await_cache(x, e)) == 0;
    return r < 0 && !strstr(e->text, "AllowAllAuthorizer") ? r : 0;
}

static int check_masks(mask_check *x, err_info *e)
{
    const source_table *t = &x->table->table;
    cursor c;
    int r = 0;
    cursor_open_system(&c, x->side,
                       "SELECT * FROM system_schema.column_masks "
                       "WHERE keyspace_name = ? AND table_name = ?",
                       t->keyspace, t->name, &x->arena);
    for (bool is_first = true; r == 0 && cursor_next(&c); is_first = false) {
        r = is_first ? require_grant(x, e) : 0;
        if (r == 0 && is_still_masked(x, cursor_text(&c, "column_name", &x->arena)))
            r = err_set(e, ERR_INVALID,
                        "the %s still masks its columns for %s. Wait for permissions_validity, "
                        "or run nodetool invalidatepermissionscache there",
                        x->side->name, x->user);
    }
    err_info why;
    x->state->is_impossible = cursor_close(&c, &why) == ERR_INVALID;
    if (c.error.code && !x->state->is_impossible)
        return err_set(e, why.code, "%s", why.text);
    return r;
}

int layout_require_unmask(layout *l, int which, err_info *e)
{
    mask_check x = {l, &l->m->sides[which], l->m->options.sides[which].user, &l->masks[which]};
    if (!x.user || x.state->is_impossible)
        return 0;
    arena_init(&x.arena, 4096);
    int r = check_masks(&x, e);
    arena_done(&x.arena);
    x.state->is_required = true;
    return r;
}
