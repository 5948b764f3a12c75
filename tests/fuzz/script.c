/* Bodies of functions: whatever is taken runs, ends soon, and gives a value of its type. */
#include <stdlib.h>

#include "cql/java/script.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

enum { ARGUMENTS = 11, STEPS_BEFORE = 23800000 }; /* few are left */

static const struct {
    const char *name, *type;
    bytes value;
} arguments[ARGUMENTS] = {
    {"a", "int", {(const uint8_t *)"\0\0\0\7", 4}},
    {"s", "text", {(const uint8_t *)"f\xc3\xbcnf", 5}},
    {"d", "double", {(const uint8_t *)"\x40\4\0\0\0\0\0\0", 8}},
    {"x", "int", {NULL, 0}},
    {"l", "list<text>", {(const uint8_t *)"\0\0\0\2\0\0\0\1b\0\0\0\1a", 14}},
    {"m", "map<text, int>", {(const uint8_t *)"\0\0\0\1\0\0\0\1b\0\0\0\4\0\0\0\2", 17}},
    {"t", "tuple<int, date>", {(const uint8_t *)"\0\0\0\4\0\0\0\5", 8}},
    {"u", "uuid", {(const uint8_t *)"0123456789abcdef", 16}},
    {"n", "decimal", {(const uint8_t *)"\0\0\0\3\x85\1\2\3\4\5\6\7\x08\x09", 14}},
    {"v", "varint", {(const uint8_t *)"\x17\1\2\3\4\5\6\7\x08\x09", 10}},
    {"e", "set<int>", {(const uint8_t *)"\0\0\0\1\0\0\0\4\0\0\0\2", 12}},
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    arena a;
    err_info err = {0};
    const script *s;
    const char *names[ARGUMENTS];
    const type *types[ARGUMENTS];
    bytes values[ARGUMENTS], result;
    arena_init(&a, 4096);
    for (unsigned i = 0; i < ARGUMENTS; i++) {
        names[i] = arguments[i].name;
        values[i] = arguments[i].value;
        if (type_parse_cql(&a, bytes_str(arguments[i].type), NULL, &types[i], &err) < 0)
            abort();
    }
    const function_def f = {.keyspace = "ks",
                            .as = {"f", ARGUMENTS, types},
                            .arg_names = names,
                            .returns = types[n % ARGUMENTS],
                            .called_on_null = true,
                            .body = arena_str(&a, bytes_of(data, n))};
    exec x = {.rq = {.arena = &a, .err = &err}, .script_steps = STEPS_BEFORE};
    bool accepted = script_check(&f, &a, &err) == 0;
    bool compiled = script_compile(&f, &a, &s, &err) == 0;
    if (accepted && !compiled)
        abort();
    if (compiled && script_run(s, &x, values, &result) == 0 && result.p &&
        type_validate(f.returns, result, &err) < 0)
        abort();
    arena_done(&a);
    return 0;
}
