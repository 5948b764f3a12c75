/* types.c: draws data types, each with a value. */
#include "base/must.h"
#include "tests/sim/everything/features/schema/model.h"

enum { DEPTH_MAX = 2, LITERAL_MAX = 100 };

static uint32_t types_named(const definition *d)
{
    uint32_t types = 0;
    EACH_MEMBER (d, c)
        types |= d->exists && !c->is_dropped ? c->type.uses : 0;
    return types;
}

uint32_t types_used_by(const object *o)
{
    if (o->is_abandoned)
        return UINT32_MAX;
    return types_named(&o->now) | (o->is_open ? types_named(&o->before) : 0);
}

uint32_t types_within(const model *m, uint32_t types)
{
    uint32_t all = types;
    for (unsigned i = 0; i < m->n_objects; i++)
        all |= types >> i & 1 ? types_used_by(&m->objects[i]) : 0;
    return all == types ? all : types_within(m, all);
}

static data_type draw_native(schema_statement *s)
{
    static const data_type natives[] = {{"int", "7"},        {"text", "'a'"},
                                        {"boolean", "true"}, {"blob", "0x01"},
                                        {"decimal", "1.5"},  {"date", "'2020-02-29'"}};
    return natives[dice_below(s->dice, ARRAY_LEN(natives))];
}

/* A tuple of the first two fields is a value, whatever fields are added or renamed. */
static data_type draw_user_type(schema_statement *s)
{
    model *m = s->model;
    uint64_t first = dice_below(s->dice, m->n_objects + 1);
    for (unsigned i = 0; i < m->n_objects; i++) {
        const object *o = &m->objects[(first + i) % m->n_objects];
        uint32_t within = types_within(m, object_bit(m, o));
        if (o->is_table || !o->now.exists || within & (~s->current | object_bit(m, s->object)))
            continue;
        const char *literal = arena_printf(&m->arena, "(%s, %s)", o->now.members[0].type.literal,
                                           o->now.members[1].type.literal);
        if (strlen(literal) < LITERAL_MAX)
            return (data_type){o->name, literal, object_bit(m, o), .is_multicell = true};
    }
    return draw_native(s);
}

static data_type freeze(schema_statement *s, data_type t)
{
    if (t.is_multicell)
        t.text = arena_printf(&s->model->arena, "frozen<%s>", t.text);
    t.is_multicell = false;
    return t;
}

static data_type draw_unfrozen(schema_statement *s, unsigned depth)
{
    arena *a = &s->model->arena;
    uint64_t kind = dice_below(s->dice, depth < DEPTH_MAX ? 9 : 5);
    if (kind < 5)
        return kind < 3 ? draw_native(s) : draw_user_type(s);
    data_type x = freeze(s, draw_unfrozen(s, depth + 1));
    if (kind == 5)
        return (data_type){arena_printf(a, "list<%s>", x.text), arena_printf(a, "[%s]", x.literal),
                           x.uses, true, true};
    if (kind == 6)
        return (data_type){arena_printf(a, "set<%s>", x.text), arena_printf(a, "{%s}", x.literal),
                           x.uses, true, true};
    data_type y = freeze(s, draw_unfrozen(s, depth + 1));
    if (kind == 7)
        return (data_type){arena_printf(a, "map<%s, %s>", x.text, y.text),
                           arena_printf(a, "{%s: %s}", x.literal, y.literal), x.uses | y.uses, true,
                           true};
    return (data_type){arena_printf(a, "frozen<tuple<%s, %s>>", x.text, y.text),
                       arena_printf(a, "(%s, %s)", x.literal, y.literal), x.uses | y.uses};
}

/* A user type that is not frozen can only be a column, and only if all its fields are frozen. */
static bool may_be_multicell(const model *m, const data_type *t, type_place place)
{
    if (place == IN_KEY || !t->is_multicell || t->is_collection)
        return place != IN_KEY;
    EACH_MEMBER (&m->objects[__builtin_ctz(t->uses)].now, field)
        if (field->type.is_multicell)
            return false;
    return place == IN_COLUMN;
}

data_type type_draw(schema_statement *s, type_place place)
{
    data_type t = draw_unfrozen(s, 0);
    if (dice_one_in(s->dice, 3) || !may_be_multicell(s->model, &t, place))
        t = freeze(s, t);
    s->needs |= types_within(s->model, t.uses);
    return t;
}
