/* test_main.c: see test_main.h. */
#include "tests/unit/test_main.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILES_MAX = 256 };

static struct {
    const char *path;
    test_main_fn *fn;
} files[FILES_MAX];
static unsigned n_files;
static bool allows_leaks;

void test_main_register(const char *path, test_main_fn *fn)
{
    if (n_files == FILES_MAX)
        abort();
    files[n_files].path = path;
    files[n_files++].fn = fn;
}

void test_allow_leaks(void)
{
    allows_leaks = true;
}

/* LeakSanitizer asks this before its check. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
    return allows_leaks;
}

int main(int argc, char **argv)
{
    for (unsigned i = 0; argc > 1 && i < n_files; i++)
        if (strcmp(basename(files[i].path), basename(argv[1])) == 0)
            return files[i].fn(argc - 1, argv + 1);
    fprintf(stderr, "usage: %s FILE [ARGUMENT...], where FILE is one of:\n", argv[0]);
    for (unsigned i = 0; i < n_files; i++)
        fprintf(stderr, "  %s\n", basename(files[i].path));
    return 2;
}
