#include "tests/sim/runner/known.h"

#include <stdio.h>
#include <stdlib.h>

void known_read(const char *path, known_failures *all)
{
    char line[1024];
    FILE *f = fopen(path, "re");
    if (!f) {
        perror(path);
        exit(2);
    }
    while (fgets(line, sizeof line, f)) {
        known_failure k = {0};
        if (line[0] == '#' || line[0] == '\n')
            continue;
        if (sscanf(line, "%47s | %127s | %199[^|]| %399[^\n]", k.name, k.symptoms, k.circumstances,
                   k.text) != 4) {
            fprintf(stderr, "%s: malformed line: %s", path, line);
            exit(2);
        }
        vec_push(all, k);
    }
    fclose(f);
}

static bool has_symptom(const sim_report *r, const char *word)
{
    return strcmp(word, r->symptom) == 0;
}

/* Whether the report has one of the comma-separated words. */
static bool has_any(const sim_report *r, char *words, bool (*has)(const sim_report *, const char *))
{
    for (const char *word; (word = strsep(&words, ","));)
        if (has(r, word))
            return true;
    return false;
}

static bool matches(known_failure copy, const sim_report *r)
{
    char *rest = copy.circumstances;
    for (char *group; (group = strsep(&rest, " "));) {
        bool excludes = group[0] == '!';
        if (group[0] && strcmp(group, "*") != 0 &&
            has_any(r, group + excludes, report_has_circumstance) == excludes)
            return false;
    }
    return has_any(r, copy.symptoms, has_symptom);
}

known_failure *known_match(const known_failures *all, const sim_report *r)
{
    for (size_t i = 0; i < all->n; i++)
        if (matches(all->p[i], r))
            return &all->p[i];
    return NULL;
}
