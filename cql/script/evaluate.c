/* Expressions of a script's tree. */
#include <math.h>

#include "cql/script/tree.h"

/* ---- operators ---- */

static bool is_op(const node *x, const char *op)
{
    return strcmp(x->op, op) == 0;
}

static int operate_real(machine *m, const node *x, const value *a, const value *b, value *ret)
{
    double l = value_real(a), r = value_real(b), d = 0;
    switch (x->op[0]) {
    case '+':
        d = l + r;
        break;
    case '-':
        d = l - r;
        break;
    case '*':
        d = l * r;
        break;
    case '/':
        d = l / r;
        break;
    case '%':
        d = fmod(l, r);
        break;
    default:
        return machine_throw(m, "java.lang.ClassCastException", "no such operation on doubles");
    }
    bool single = a->kind != V_DOUBLE && b->kind != V_DOUBLE;
    *ret = (value){.kind = single ? V_FLOAT : V_DOUBLE, .d = single ? (float)d : d};
    return 0;
}

static int divide(machine *m, const node *x, const value *a, const value *b, int64_t *ret)
{
    if (!b->i)
        return machine_throw(m, "java.lang.ArithmeticException", "/ by zero");
    bool divides = x->op[0] == '/';
    *ret = b->i == -1 ? (divides ? (int64_t)(0 - (uint64_t)a->i) : 0)
           : divides  ? a->i / b->i
                      : a->i % b->i;
    return 0;
}

/* Integers wrap. */
static int operate_integer(machine *m, const node *x, const value *a, const value *b, value *ret)
{
    uint64_t l = (uint64_t)a->i, r = (uint64_t)b->i;
    bool wide = a->kind == V_LONG || (b->kind == V_LONG && x->op[1] != x->op[0]);
    unsigned by = (unsigned)r & (wide ? 63 : 31);
    int64_t v = 0;
    int e = 0;
    if (x->op[0] == '/' || x->op[0] == '%')
        e = divide(m, x, a, b, &v);
    else if (is_op(x, "<<"))
        v = (int64_t)(l << by);
    else if (is_op(x, ">>"))
        v = a->i >> by;
    else if (is_op(x, ">>>"))
        v = (int64_t)((wide ? l : (uint32_t)l) >> by);
    else
        v = (int64_t)(x->op[0] == '+'   ? l + r
                      : x->op[0] == '-' ? l - r
                      : x->op[0] == '*' ? l * r
                      : x->op[0] == '&' ? (l & r)
                      : x->op[0] == '|' ? (l | r)
                                        : l ^ r);
    *ret = (value){.kind = wide ? V_LONG : V_INT, .i = wide ? v : (int32_t)v};
    return e;
}

static int eval_binary(machine *m, const node *x, value *ret)
{
    value a, b;
    int r = machine_eval(m, x->items[0], &a);
    if (r == 0)
        r = machine_eval(m, x->items[1], &b);
    if (r < 0)
        return r;
    if (is_op(x, "==") || is_op(x, "!=")) {
        *ret = value_bool(value_equal(m, &a, &b) == (x->op[0] == '='));
        return 0;
    }
    if (is_op(x, "+") && (a.kind == V_TEXT || b.kind == V_TEXT)) {
        *ret = value_text(text_join(m, value_print(m, &a), value_print(m, &b)));
        return 0;
    }
    if (a.kind == V_NULL || b.kind == V_NULL)
        return machine_null(m);
    if (a.kind == V_BOOLEAN && b.kind == V_BOOLEAN && !x->op[1] && strchr("&|^", x->op[0])) {
        *ret = value_bool(x->op[0] == '&' ? a.i & b.i : x->op[0] == '|' ? a.i | b.i : a.i ^ b.i);
        return 0;
    }
    if (!value_is_number(&a) || !value_is_number(&b))
        return machine_throw(m, "java.lang.ClassCastException",
                             arena_printf(m->arena, "%s needs numbers", x->op));
    if ((x->op[0] == '<' || x->op[0] == '>') && x->op[1] != x->op[0]) {
        int c = value_compare(m, &a, &b);
        bool unordered = isnan(value_real(&a)) || isnan(value_real(&b));
        bool equal = x->op[1] == '=' && c == 0;
        *ret = value_bool(!unordered && (equal || (x->op[0] == '<' ? c < 0 : c > 0)));
        return 0;
    }
    return value_is_real(&a) || value_is_real(&b) ? operate_real(m, x, &a, &b, ret)
                                                  : operate_integer(m, x, &a, &b, ret);
}

/* ---- expressions ---- */

int machine_eval_truth(machine *m, const node *x, bool *ret)
{
    value v;
    *ret = false;
    int r = machine_eval(m, x, &v);
    if (r == 0 && v.kind == V_NULL)
        return machine_null(m);
    if (r == 0 && v.kind != V_BOOLEAN)
        return machine_throw(m, "java.lang.ClassCastException", "a condition must be a boolean");
    *ret = r == 0 && v.i;
    return r;
}

static int eval_logic(machine *m, const node *x, value *ret)
{
    bool truth;
    int r = machine_eval_truth(m, x->items[0], &truth);
    if (r == 0 && x->kind == N_NOT)
        truth = !truth;
    else if (r == 0 && truth == (x->kind == N_AND))
        r = machine_eval_truth(m, x->items[1], &truth);
    *ret = value_bool(truth);
    return r;
}

static int eval_negation(machine *m, const node *x, value *ret)
{
    int r = machine_eval(m, x->items[0], ret);
    if (r == 0 && ret->kind == V_NULL)
        return machine_null(m);
    if (r == 0 && !value_is_number(ret))
        return machine_throw(m, "java.lang.ClassCastException", "- needs a number");
    if (r < 0)
        return r;
    if (value_is_real(ret))
        ret->d = -ret->d;
    else
        *ret = (value){.kind = ret->kind == V_LONG ? V_LONG : V_INT,
                       .i = ret->kind == V_LONG ? (int64_t)(0 - (uint64_t)ret->i)
                                                : (int32_t)(0 - (uint64_t)ret->i)};
    return 0;
}

static int eval_step(machine *m, const node *x, value *ret)
{
    value *v = &m->locals[x->slot], before = *v;
    if (v->kind == V_NULL)
        return machine_null(m);
    if (!value_is_number(v))
        return machine_throw(m, "java.lang.ClassCastException", "++ and -- need a number");
    if (value_is_real(v))
        v->d += (double)x->value.i;
    else
        v->i = (int64_t)((uint64_t)v->i + (uint64_t)x->value.i);
    value_kind kind = v->kind;
    v->kind = value_is_real(v) ? V_DOUBLE : V_LONG;
    int r = value_convert(m, kind, v);
    *ret = x->after ? before : *v;
    return r;
}

static int eval_call(machine *m, const node *x, value *ret)
{
    value args[8];
    int r = 0;
    for (unsigned i = 0; i < x->n && r == 0; i++)
        r = machine_eval(m, x->items[i], &args[i]);
    if (r == 0 && m->ended) /* an argument may be incomplete */
        r = machine_step(m);
    return r < 0 ? r : method_run(m, x->method, args, x->n, ret);
}

static int eval_choice(machine *m, const node *x, value *ret)
{
    bool truth;
    int r = machine_eval_truth(m, x->items[0], &truth);
    return r < 0 ? r : machine_eval(m, x->items[truth ? 1 : 2], ret);
}

int machine_eval(machine *m, const node *x, value *ret)
{
    int r = machine_step(m);
    if (r < 0)
        return r;
    switch (x->kind) {
    case N_VALUE:
        *ret = x->value;
        return 0;
    case N_LOCAL:
        *ret = m->locals[x->slot];
        return 0;
    case N_NOT:
    case N_AND:
    case N_OR:
        return eval_logic(m, x, ret);
    case N_NEGATE:
        return eval_negation(m, x, ret);
    case N_BINARY:
        return eval_binary(m, x, ret);
    case N_CHOOSE:
        return eval_choice(m, x, ret);
    case N_STEP:
        return eval_step(m, x, ret);
    case N_CALL:
        return eval_call(m, x, ret);
    default:
        must(x->kind == N_ASSIGN || x->kind == N_CAST);
        r = machine_eval(m, x->items[0], ret);
        if (r == 0)
            r = value_convert(m, x->to, ret);
        if (r == 0 && x->kind == N_ASSIGN)
            m->locals[x->slot] = *ret;
        return r;
    }
}
