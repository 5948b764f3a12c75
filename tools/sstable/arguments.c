/* arguments.c: the tools' command lines. See tool.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/version.h"
#include "storage/core/directory.h"
#include "tools/sstable/tool.h"

static void append(tool *t, tool_args *to, const char *text)
{
    to->p = arena_grow(&t->arena, to->p, to->n, sizeof *to->p);
    to->p[to->n++] = text;
}

static int unusable(const tool *t, const char *what, const char *arg)
{
    fprintf(stderr, "%s: %s: %s\n", t->name, what, arg);
    return ERR_INVALID;
}

static const tool_option *find_option(const tool_option *o, size_t n, const char *arg)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(o[i].brief, arg) == 0 || (o[i].full && strcmp(o[i].full, arg) == 0))
            return &o[i];
    return NULL;
}

int tool_options(tool *t, int argc, char **argv, const tool_option *options, size_t n,
                 tool_args *ret_files)
{
    version_exit_if_asked(t->name, argc, argv);
    tool_args log = {0};
    const tool_option commitlog = {"--commitlog", NULL, NULL, &log};
    bool ended = false;
    int r = 0;
    for (int i = 1; i < argc && r == 0; i++) {
        bool plain = ended || argv[i][0] != '-' || !argv[i][1];
        const tool_option *o = find_option(options, n, argv[i]);
        if (!o)
            o = find_option(&commitlog, 1, argv[i]);
        if (plain)
            append(t, ret_files, argv[i]);
        else if (strcmp(argv[i], "--") == 0)
            ended = true;
        else if (strcmp(argv[i], "-h") == 0 || strcmp(argv[i], "--help") == 0)
            r = 1;
        else if (!o)
            r = unusable(t, "unknown option", argv[i]);
        else if (o->flag)
            *o->flag = true;
        else if (i + 1 == argc)
            r = unusable(t, "an argument is missing", argv[i]);
        else
            append(t, o->values, argv[++i]);
    }
    if (log.n)
        t->commitlog = log.p[log.n - 1];
    return r;
}

/* ---- directories ---- */

/* They differ in a number alone. */
static int by_number(const void *p, const void *q)
{
    const char *a = *(char *const *)p, *b = *(char *const *)q;
    size_t x = strlen(a), y = strlen(b);
    return x != y ? (x < y ? -1 : 1) : strcmp(a, b);
}

void tool_expand(tool *t, const char *path, bool (*wanted)(const char *name), tool_args *ret)
{
    directory_entries all;
    size_t before = ret->n;
    if (directory_read(t->env, path, &t->arena, &all, NULL) < 0) {
        append(t, ret, path);
        return;
    }
    for (unsigned i = 0; i < all.n; i++)
        if (wanted(all.names[i]))
            append(t, ret, arena_printf(&t->arena, "%s/%s", path, all.names[i]));
    if (ret->n > before)
        qsort(ret->p + before, ret->n - before, sizeof *ret->p, by_number);
}
