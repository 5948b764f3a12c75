/* checkpoint.c: see checkpoint.h. */
#include "tools/cdc/checkpoint.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SPACES " \t\r\n"
enum { FILE_MAX = 32 << 10 };

/* ---- reading ---- */

static const char *next_word(char **rest)
{
    const char *word = strtok_r(*rest, SPACES, rest);
    return word ? word : "";
}

/* -1: the next word is not a number from 0 to `most`. */
static int64_t next_number(char **rest, int64_t most)
{
    const char *word = next_word(rest);
    char *end;
    errno = 0;
    long long n = strtoll(word, &end, 10);
    return end == word || *end || errno || n < 0 || n > most ? -1 : n;
}

static bool parse_item(char **rest, int64_t *list, unsigned n, int64_t most)
{
    int64_t i = next_number(rest, n - 1);
    return i >= 0 && (list[i] = next_number(rest, most)) >= 0;
}

/* Parses the number of one "columns N" pair of a checkpoint into to->columns, and returns false if
 * it is invalid. Only the last pair has the hash of the whole schema, so the number of an earlier
 * pair moves to to->traits, the hashes of single schema facts. */
static bool parse_columns(char **rest, checkpoint *to)
{
    if (to->columns && to->n_traits == TRAITS_MAX)
        return false;
    if (to->columns)
        to->traits[to->n_traits++] = (uint32_t)to->columns;
    return (to->columns = next_number(rest, INT64_MAX)) >= 0;
}

static bool parse_line(const char *name, char **rest, checkpoint *to)
{
    if (!strcmp(name, "ahead"))
        return parse_item(rest, to->ahead, KEY_GROUPS, INT64_MAX);
    if (!strcmp(name, "rows"))
        return parse_item(rest, to->rows, CDC_STREAMS, INT64_MAX / 2);
    if (!strcmp(name, "columns"))
        return parse_columns(rest, to);
    if (!strcmp(name, "skew"))
        return (to->skew_ms = next_number(rest, INT64_MAX)) >= 0;
    if (!strcmp(name, "written-decimals"))
        return (to->has_written_decimals = true);
    if (!strcmp(name, "unsettled"))
        return (to->unsettled_ms = next_number(rest, to->position_ms)) >= 0;
    return (to->owes_snapshot = !strcmp(name, "snapshot"));
}

/* A file without its last newline may have been cut within a number. */
static bool parse(char *text, size_t n, checkpoint *to)
{
    *to = (checkpoint){0};
    bool is_valid = n && n == strlen(text) && strchr("\r\n", text[n - 1]) &&
                    !strcmp(next_word(&text), "ilion-cdc") && next_number(&text, 1) == 1 &&
                    uuid_parse(bytes_str(next_word(&text)), &to->log_id) == 0 &&
                    (to->position_ms = next_number(&text, INT64_MAX)) >= 0 &&
                    (to->ttl_s = (int32_t)next_number(&text, INT32_MAX)) >= 0;
    for (const char *name; is_valid && *(name = next_word(&text));)
        is_valid = parse_line(name, &text, to);
    to->has_written_decimals |= !to->columns;
    return is_valid;
}

int checkpoint_load(const char *path, checkpoint *ret, err_info *e)
{
    char text[FILE_MAX + 1];
    FILE *f = fopen(path, "re");
    if (!f)
        return errno == ENOENT ? ERR_NOT_FOUND : err_set_errno(e, errno, "cannot open %s", path);
    size_t n = fread(text, 1, FILE_MAX, f);
    int r = ferror(f) ? err_set_errno(e, errno, "cannot read %s", path) : 0;
    fclose(f);
    text[n] = 0;
    if (r == 0 && (n == FILE_MAX || !parse(text, n, ret)))
        r = err_set(e, ERR_CORRUPT,
                    "%s is not a checkpoint of ilion-cdc. Name another file. If it was one, empty "
                    "your copy, delete the file, and begin again with --snapshot",
                    path);
    return r;
}

/* ---- writing ---- */

static void put_list(FILE *f, const char *name, const int64_t *list, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (list[i])
            fprintf(f, "%s %u %" PRId64 "\n", name, i, list[i]);
}

/* If a power failure undoes the rename, an earlier checkpoint remains. */
int checkpoint_save(const char *path, const checkpoint *at, err_info *e)
{
    char temporary[PATH_MAX + 8], id[UUID_TEXT];
    snprintf(temporary, sizeof temporary, "%s.new", path);
    FILE *f = fopen(temporary, "we");
    if (!f)
        return err_set_errno(e, errno, "cannot create %s", temporary);
    fprintf(f, "ilion-cdc 1 %s %" PRId64 " %d", uuid_format(at->log_id, id), at->position_ms,
            at->ttl_s);
    for (unsigned i = 0; i < at->n_traits; i++)
        fprintf(f, " columns %" PRIu32, at->traits[i]);
    fprintf(f, " columns %" PRId64 "\n", at->columns);
    fputs(at->owes_snapshot ? "snapshot\n" : "", f);
    fputs(at->has_written_decimals ? "written-decimals\n" : "", f);
    if (at->skew_ms)
        fprintf(f, "skew %" PRId64 "\n", at->skew_ms);
    if (at->unsettled_ms)
        fprintf(f, "unsettled %" PRId64 "\n", at->unsettled_ms);
    put_list(f, "ahead", at->ahead, KEY_GROUPS);
    put_list(f, "rows", at->rows, CDC_STREAMS);
    bool saved =
        fflush(f) == 0 && !ferror(f) && fdatasync(fileno(f)) == 0 && rename(temporary, path) == 0;
    int r = saved ? 0 : err_set_errno(e, errno, "cannot write the checkpoint %s", path);
    fclose(f);
    return r;
}
