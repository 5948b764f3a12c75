/* known.h: failures that are understood and not fixed yet. known-failures.txt has the format. */
#pragma once
#include "base/vec.h"
#include "tests/sim/sim_test.h"

typedef struct known_failure {
    char name[48], symptoms[128], circumstances[200], text[400];
    unsigned seen;
    uint64_t first_seed;
} known_failure;

typedef vec(known_failure) known_failures;

/* Exits if the file cannot be read, or has a malformed line. */
void known_read(const char *path, known_failures *all);
/* The first one that matches, or NULL. */
known_failure *known_match(const known_failures *all, const sim_report *r);
