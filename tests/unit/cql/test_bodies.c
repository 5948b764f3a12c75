/* Function bodies with the results that the JDK gives, from a file with tab-separated lines:
 *
 *     argument  NAME  CLASS  HEX        all functions take it; HEX may be "null"
 *     MODE  RETURNS  BODY  RESULT       a function
 *
 * MODE is "boxed" (CALLED ON NULL INPUT), "primitive" (RETURNS NULL ON NULL INPUT) or "stored"
 * (boxed, and created by a release that did not check types). RESULT is the value, "!" and the
 * exception, or "refused". With --print it prints each result instead (tests/functions/compare.py).
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "cql/java/script.h"
#include "tests/unit/test_main.h"

enum { ARGUMENTS_MAX = 64 };

typedef struct arguments {
    unsigned n;
    const char *names[ARGUMENTS_MAX];
    const type *types[ARGUMENTS_MAX];
    bytes values[ARGUMENTS_MAX];
} arguments;

static void add_argument(arguments *args, arena *a, char *const fields[4])
{
    unsigned i = args->n++;
    args->names[i] = arena_strdup(a, fields[1]);
    int r = type_parse_class(a, bytes_str(fields[2]), &args->types[i], NULL, NULL);
    if (r == 0 && strcmp(fields[3], "null") != 0)
        r = type_from_text(a, type_native(TYPE_BLOB), bytes_str(fields[3]), &args->values[i], NULL);
    must(r == 0 && args->n < ARGUMENTS_MAX);
}

static const char *exception_of(arena *a, const err_info *err)
{
    const char *name = arena_str(a, bytes_of(err->text, strcspn(err->text, ":")));
    return arena_printf(a, "!%s", strrchr(name, '.') ? strrchr(name, '.') + 1 : name);
}

static const char *printable(arena *a, const type *t, bytes v)
{
    char *out = arena_str(a, t->kind == TYPE_TEXT ? v : bytes_str(type_to_text(a, t, v, false)));
    for (size_t i = 0; t->kind == TYPE_TEXT && i < v.n; i++)
        out[i] = (char)(v.p[i] < ' ' ? '~' : v.p[i]);
    return out;
}

static const char *result_of(const arguments *args, arena *a, char *const fields[4], err_info *err)
{
    const script *s;
    bytes result;
    exec x = {.rq = {.arena = a, .err = err}};
    function_def f = {.keyspace = "ks",
                      .as = {"f", args->n, (const type **)args->types},
                      .arg_names = (const char **)args->names,
                      .called_on_null = strcmp(fields[0], "primitive") != 0,
                      .body = fields[2]};
    int r = type_parse_cql(a, bytes_str(fields[1]), NULL, &f.returns, err);
    must(r == 0);
    if ((strcmp(fields[0], "stored") != 0 && script_check(&f, a, err) < 0) ||
        script_compile(&f, a, &s, err) < 0)
        return "refused";
    if (script_run(s, &x, args->values, &result) < 0)
        return exception_of(a, err);
    return result.p ? printable(a, f.returns, result) : "null";
}

static bool run_function(const arguments *args, char *const fields[4], bool print)
{
    arena a;
    err_info err = {0};
    arena_init(&a, 4096);
    const char *result = result_of(args, &a, fields, &err);
    bool passed = print || strcmp(result, fields[3]) == 0;
    if (print)
        printf("%s\n", result);
    if (!passed)
        printf("%s\n  expected: %s\n  got:      %s %s\n", fields[2], fields[3], result, err.text);
    arena_done(&a);
    return passed;
}

TEST_MAIN()
{
    arena a;
    arguments args = {0};
    char *line = NULL;
    size_t cap = 0;
    bool passed = true;
    FILE *in = argc > 1 ? fopen(argv[argc - 1], "r") : NULL;
    must(in);
    arena_init(&a, 4096);
    while (getline(&line, &cap, in) > 0) {
        char *rest = line, *fields[4];
        for (size_t i = 0; i < ARRAY_LEN(fields); i++)
            fields[i] = strsep(&rest, "\t\n");
        if (!fields[3])
            continue; /* a comment */
        if (strcmp(fields[0], "argument") == 0)
            add_argument(&args, &a, fields);
        else
            passed &= run_function(&args, fields, strcmp(argv[1], "--print") == 0);
    }
    free(line);
    fclose(in);
    arena_done(&a);
    return !passed;
}
