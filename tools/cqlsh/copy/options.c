#include "tools/cqlsh/copy/options.h"

#include <stdlib.h>
#include <strings.h>

#include "base/real.h"
#include "tools/client/password_file.h"
#include "tools/cqlsh/files.h"

typedef enum option_kind { TEXT, INTEGER, DECIMAL, IGNORED } option_kind;
enum { FROM = 1, TO = 2, BOTH = 3 };

#define AT(field) offsetof(copy_options, field)
/* What is IGNORED tells the original how to share work among its processes. */
static const struct {
    const char *name;
    unsigned ways;
    option_kind kind;
    size_t at;
} known[] = {
    {"delimiter", BOTH, TEXT, AT(delimiter)},
    {"quote", BOTH, TEXT, AT(quote)},
    {"escape", BOTH, TEXT, AT(escape)},
    {"header", BOTH, TEXT, AT(header)},
    {"escapeformulas", BOTH, TEXT, AT(escape_formulas)},
    {"null", BOTH, TEXT, AT(null)},
    {"datetimeformat", BOTH, TEXT, AT(time_format)},
    {"decimalsep", BOTH, TEXT, AT(decimal)},
    {"thousandssep", BOTH, TEXT, AT(thousands)},
    {"boolstyle", BOTH, TEXT, AT(truth)},
    {"encoding", BOTH, TEXT, AT(encoding)},
    {"ratefile", BOTH, TEXT, AT(rate_file)},
    {"maxattempts", BOTH, INTEGER, AT(attempts_max)},
    {"reportfrequency", BOTH, DECIMAL, AT(report_every_s)},
    {"numprocesses", BOTH, IGNORED, 0},
    {"chunksize", FROM, IGNORED, 0},
    {"minbatchsize", FROM, IGNORED, 0},
    {"maxbatchsize", FROM, IGNORED, 0},
    {"preparedstatements", FROM, IGNORED, 0},
    {"ingestrate", FROM, INTEGER, AT(rows_per_s)},
    {"maxrows", FROM, INTEGER, AT(rows_max)},
    {"skiprows", FROM, INTEGER, AT(skip_rows)},
    {"skipcols", FROM, TEXT, AT(skip_columns)},
    {"maxparseerrors", FROM, INTEGER, AT(parse_errors_max)},
    {"maxinserterrors", FROM, INTEGER, AT(insert_errors_max)},
    {"errfile", FROM, TEXT, AT(error_file)},
    {"ttl", FROM, INTEGER, AT(ttl_s)},
    {"pagesize", TO, INTEGER, AT(page_rows)},
    {"pagetimeout", TO, INTEGER, AT(page_timeout_s)},
    {"begintoken", TO, TEXT, AT(begin_token)},
    {"endtoken", TO, TEXT, AT(end_token)},
    {"maxrequests", TO, IGNORED, 0},
    {"maxoutputsize", TO, INTEGER, AT(file_rows)},
    {"floatprecision", TO, INTEGER, AT(float_digits)},
    {"doubleprecision", TO, INTEGER, AT(double_digits)},
};

static const copy_options defaults = {.quote = "\"",
                                      .escape = "\\",
                                      .null = "",
                                      .escape_formulas = "false",
                                      .truth = "True,False",
                                      .attempts_max = 5,
                                      .report_every_s = 0.25,
                                      .rows_per_s = -1,
                                      .rows_max = -1,
                                      .ttl_s = -1,
                                      .parse_errors_max = -1,
                                      .insert_errors_max = 1000,
                                      .skip_columns = "",
                                      .page_rows = 1000,
                                      .page_timeout_s = 10,
                                      .file_rows = -1};

static int set(const copy_option *o, option_kind kind, void *to, err_info *e)
{
    char *end = NULL;
    if (kind == TEXT) {
        *(const char **)to = o->value;
        return 0;
    }
    if (kind == INTEGER)
        *(int64_t *)to = strtoll(o->value, &end, 10);
    if (kind == DECIMAL)
        *(double *)to = real_scan(o->value, false, &end);
    return kind == IGNORED || (*o->value && !*end)
               ? 0
               : err_set(e, ERR_INVALID, "COPY: '%s' is not a valid number for %s", o->value,
                         o->name);
}

/* From files, options of the other way are passed over; they may stand in [copy]. */
static int apply(const copy_option *o, bool from, bool typed, copy_options *ret, err_info *e)
{
    size_t i = 0, n = sizeof known / sizeof *known;
    while (i < n && (strcasecmp(known[i].name, o->name) || !(known[i].ways & (from ? FROM : TO))))
        i++;
    if (i < n)
        return set(o, known[i].kind, (char *)ret + known[i].at, e);
    if (!typed || !strcasecmp(o->name, "configfile"))
        return 0;
    return err_set(e, ERR_INVALID, "Unrecognized COPY %s options: %s", from ? "FROM" : "TO",
                   o->name);
}

static int apply_section(const ini *f, const char *section, bool from, copy_options *ret,
                         err_info *e)
{
    int r = 0;
    for (uint32_t i = 0; i < f->n && r == 0; i++)
        if (!strcmp(f->entries[i].section, section))
            r = apply(&(copy_option){f->entries[i].key, f->entries[i].value}, from, false, ret, e);
    return r;
}

static int apply_file(const ini *f, const copy_statement *s, arena *a, copy_options *ret,
                      err_info *e)
{
    const char *way = s->from ? "from" : "to";
    const char *const sections[] = {"copy", arena_printf(a, "copy-%s", way),
                                    arena_printf(a, "copy:%s.%s", s->keyspace, s->table),
                                    arena_printf(a, "copy-%s:%s.%s", way, s->keyspace, s->table)};
    int r = 0;
    for (int i = 0; i < 4 && r == 0; i++)
        r = apply_section(f, sections[i], s->from, ret, e);
    return r;
}

static int read_config(const char *path, arena *a, ini *ret, err_info *e)
{
    char *text;
    err_info why = {0};
    path = file_path(a, path);
    if (password_file_read(path, PASSWORD_WHOLE_FILE, a, &text, &why) < 0)
        return err_set(e, ERR_IO, "Can't open '%s': %s", path, why.text);
    return ini_file_parse(bytes_str(text), path, INI_PYTHON, a, ret, e);
}

int copy_options_read(const copy_statement *s, const options_shell *shell, arena *a,
                      copy_options *ret, err_info *e)
{
    ini own;
    const ini *file = shell->rc;
    int r = 0;
    *ret = defaults;
    ret->time_format = shell->time_format;
    ret->error_file = arena_printf(a, "import_%s_%s.err", s->keyspace, s->table);
    for (uint32_t i = 0; i < s->n_options && r == 0; i++)
        if (!strcasecmp(s->options[i].name, "configfile")) {
            r = read_config(s->options[i].value, a, &own, e);
            file = &own;
        }
    if (r == 0 && file)
        r = apply_file(file, s, a, ret, e);
    for (uint32_t i = 0; i < s->n_options && r == 0; i++)
        r = apply(&s->options[i], s->from, true, ret, e);
    return r;
}

/* ---- what options mean ---- */

static int one_character(const char *name, const char *value, char *ret, err_info *e)
{
    if (!strcmp(value, "\\t") || !strcasecmp(value, "tab"))
        value = "\t";
    if (strlen(value) != 1)
        return err_set(e, ERR_INVALID, "COPY: %s must be one character, not '%s'", name, value);
    *ret = *value;
    return 0;
}

int copy_options_dialect(const copy_options *o, csv_dialect *ret, err_info *e)
{
    int r = one_character("DELIMITER", o->delimiter ? o->delimiter : ",", &ret->delimiter, e);
    if (r == 0)
        r = one_character("QUOTE", o->quote, &ret->quote, e);
    if (r == 0)
        r = one_character("ESCAPE", o->escape, &ret->escape, e);
    ret->guarded = !strcasecmp(o->escape_formulas, "true");
    if (r == 0 && !ret->guarded && strcasecmp(o->escape_formulas, "false") != 0)
        r = err_set(e, ERR_INVALID, "COPY: ESCAPEFORMULAS must be true or false, not '%s'",
                    o->escape_formulas);
    return r;
}

int copy_options_truth(const copy_options *o, arena *a, const char *ret[2], err_info *e)
{
    char *yes = arena_strdup(a, o->truth), *no = strchr(yes, ',');
    if (no)
        *no++ = 0;
    while (no && *no == ' ')
        no++;
    if (!no || !*yes || !*no || strchr(no, ',') || !strcasecmp(yes, no))
        return err_set(e, ERR_INVALID,
                       "Invalid boolean styles '%s'; two different words, as in 'yes,no'",
                       o->truth);
    ret[1] = yes;
    ret[0] = no;
    return 0;
}
