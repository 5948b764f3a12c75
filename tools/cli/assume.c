#include "tools/cli/assume.h"

#include <jansson.h>

#include "base/alloc.h"
#include "tools/cli/family.h"
#include "tools/cli/run.h"
#include "tools/cli/value.h"
#include "tools/terminal/home.h"

/* Keyspace and column family end with a byte that no UTF-8 has. */
static bytes make_key(arena *a, bytes keyspace, bytes family, assumed what, bytes column)
{
    buf key = {0};
    buf_bytes(&key, keyspace);
    buf_u8(&key, 0xff);
    buf_bytes(&key, family);
    buf_u8(&key, 0xff);
    buf_u8(&key, (uint8_t)what);
    buf_bytes(&key, column);
    return buf_finish(&key, a);
}

const type *assume_type(cli *c, const thrift_cf_def *of, assumed what, bytes column,
                        const type *otherwise)
{
    const type *t =
        c->assumptions.n
            ? map_get(&c->assumptions, make_key(&c->arena, of->keyspace, of->name, what, column))
            : NULL;
    return t ? t : otherwise;
}

static void remember(cli *c, bytes key, const type *t)
{
    map_put(&c->assumptions, key, (void *)type_copy(&c->kept, t));
}

/* What is shown as such already is not remembered: names may be many. */
void assume_column(cli *c, const family *f, bytes column, const type *t)
{
    if (!type_equal(t, family_value_type(c, f, column)))
        remember(c, make_key(&c->kept, f->def->keyspace, f->def->name, ASSUMED_COLUMN, column), t);
}

static const char *const element_names[] = {"KEYS", "COMPARATOR", "SUB_COMPARATOR", "VALIDATOR"};

static int find_element(bytes name)
{
    for (int i = 0; i < ASSUMED_COLUMN; i++)
        if (bytes_eq_str_nocase(name, element_names[i]))
            return i;
    return -1;
}

int run_assume(cli *c, const statement *s, err_info *e)
{
    family f;
    const type *t;
    int what = find_element(s->what), r = family_find(c, s->name, &f, e);
    if (r == 0 && what < 0)
        r = err_set(e, ERR_INVALID,
                    "'%s' is invalid. Available: VALIDATOR, COMPARATOR, KEYS, SUB_COMPARATOR.",
                    arena_str(&c->arena, s->what));
    if (r == 0)
        r = value_type(&c->arena, s->type, &t, e);
    if (r < 0)
        return r;
    remember(c, make_key(&c->kept, f.def->keyspace, f.def->name, (assumed)what, BYTES_EMPTY), t);
    c->assumed = true;
    buf_printf(&c->out, "Assumption for column family '%s' added successfully.\n",
               arena_str(&c->arena, f.def->name));
    return 0;
}

/* ---- the file: {keyspace: [{column family: [{element: type}, ...]}, ...], ...} ---- */

#define FILE_NAME "assumptions.json"

static void take(cli *c, bytes keyspace, bytes family, json_t *assumptions)
{
    size_t i;
    json_t *one, *class;
    const char *element;
    const type *t;
    json_array_foreach(assumptions, i, one) json_object_foreach(one, element, class)
    {
        int what = find_element(bytes_str(element));
        if (what >= 0 && json_is_string(class) &&
            value_type(&c->kept, bytes_str(json_string_value(class)), &t, NULL) == 0)
            remember(c, make_key(&c->kept, keyspace, family, (assumed)what, BYTES_EMPTY), t);
    }
}

void assume_load(cli *c)
{
    char *path autofree = home_file(FILE_NAME);
    json_error_t why;
    json_t *all = path ? json_load_file(path, 0, &why) : NULL, *families, *one, *assumptions;
    const char *keyspace, *family;
    size_t i;
    json_object_foreach(all, keyspace, families) json_array_foreach(families, i, one)
        json_object_foreach(one, family, assumptions)
            take(c, bytes_str(keyspace), bytes_str(family), assumptions);
    if (all)
        buf_printf(&c->out, "Column Family assumptions read from %s\n", path);
    else if (path && json_error_code(&why) != json_error_cannot_open_file)
        cli_notice(c, "Failed reading %s file: %s", path, why.text);
    json_decref(all);
}

/* Adds {name: an empty list} to a list, or finds it there. */
static json_t *list_in(json_t *list, const char *name)
{
    size_t i;
    json_t *one, *found;
    json_array_foreach(list, i, one) if ((found = json_object_get(one, name))) return found;
    found = json_array();
    json_array_append_new(list, json_pack("{s:o}", name, found));
    return found;
}

static void put(cli *c, json_t *all, const map_slot *slot)
{
    const uint8_t *end = memchr(slot->key.p, 0xff, slot->key.n),
                  *end2 = memchr(end + 1, 0xff, slot->key.n - (size_t)(end + 1 - slot->key.p));
    if (end2[1] == ASSUMED_COLUMN)
        return;
    const char *keyspace = arena_str(&c->arena, bytes_of(slot->key.p, (size_t)(end - slot->key.p)));
    const char *family = arena_str(&c->arena, bytes_of(end + 1, (size_t)(end2 - end - 1)));
    json_t *families = json_object_get(all, keyspace);
    if (!families)
        json_object_set_new(all, keyspace, families = json_array());
    json_array_append_new(
        list_in(families, family),
        json_pack("{s:s}", element_names[end2[1]], type_class_name(&c->arena, slot->value)));
}

void assume_save(cli *c)
{
    char *path autofree = c->assumed ? home_file(FILE_NAME) : NULL;
    const map_slot *slot;
    if (!path)
        return;
    json_t *all = json_object();
    for (size_t i = 0; (slot = map_next(&c->assumptions, &i));)
        put(c, all, slot);
    if (json_dump_file(all, path, JSON_INDENT(2)) < 0)
        cli_notice(c, "Failed writing %s file", path);
    else
        buf_printf(&c->out, "Column Family assumptions written to %s\n", path);
    json_decref(all);
}
