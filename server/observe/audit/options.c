#include "server/observe/audit/options.h"

#include <strings.h>

#include "base/must.h"
#include "base/text.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

/* The names that Cassandra accepts. Those of one length differ in details of its binary format. */
static const struct {
    const char *names;
    int seconds;
} cycles[] = {
    {"TEST_SECONDLY,TEST4_SECONDLY", 1},
    {"MINUTELY", MINUTE},
    {"FIVE_MINUTELY", 5 * MINUTE},
    {"TEN_MINUTELY", 10 * MINUTE},
    {"TWENTY_MINUTELY", 20 * MINUTE},
    {"HALF_HOURLY", 30 * MINUTE},
    {"HOURLY,FAST_HOURLY,LARGE_HOURLY,LARGE_HOURLY_SPARSE,LARGE_HOURLY_XSPARSE,TEST_HOURLY", HOUR},
    {"TWO_HOURLY", 2 * HOUR},
    {"FOUR_HOURLY", 4 * HOUR},
    {"SIX_HOURLY", 6 * HOUR},
    {"DAILY,FAST_DAILY,SMALL_DAILY,LARGE_DAILY,XLARGE_DAILY,HUGE_DAILY,HUGE_DAILY_XSPARSE,"
     "TEST_DAILY,TEST2_DAILY,TEST4_DAILY,TEST8_DAILY",
     DAY},
};

/* ---- comma-separated lists ---- */

/* Takes the next item off the list, without the blanks around it. Empty at the end. */
static bytes take_item(const char **list)
{
    const char *item = *list + strspn(*list, ", \t");
    size_t n = strcspn(item, ",");
    *list = item + n;
    return text_trim(bytes_of(item, n), " \t");
}

typedef bool equal_fn(bytes a, bytes b);

static bool list_has(const char *list, bytes value, equal_fn *equal)
{
    for (bytes item; (item = take_item(&list)).n;)
        if (equal(item, value))
            return true;
    return false;
}

static const char *list_text(const config_list *l, arena *a)
{
    const char *text = "";
    for (size_t i = 0; i < l->n; i++)
        text = arena_printf(a, "%s%s%s", text, i ? "," : "", l->p[i]);
    return text;
}

/* ---- options ---- */

audit_options audit_options_configured(const config *c, arena *a)
{
    return (audit_options){
        .logger = c->audit_logger,
        .roll_cycle = c->audit_roll_cycle,
        .archive_command = c->audit_archive_command ? c->audit_archive_command : "",
        .included_keyspaces = list_text(&c->audit_included_keyspaces, a),
        .excluded_keyspaces = list_text(&c->audit_excluded_keyspaces, a),
        .included_categories = list_text(&c->audit_included_categories, a),
        .excluded_categories = list_text(&c->audit_excluded_categories, a),
        .included_users = list_text(&c->audit_included_users, a),
        .excluded_users = list_text(&c->audit_excluded_users, a),
        .block = c->audit_block,
        .max_queue_weight = c->audit_max_queue_weight_bytes,
        .max_log_size = c->audit_max_log_size_bytes,
        .max_archive_retries = c->audit_max_archive_retries,
    };
}

audit_options audit_options_copy(const audit_options *o, arena *a)
{
    audit_options copy = *o;
#define X(name) copy.name = arena_strdup(a, o->name);
    AUDIT_TEXT_OPTIONS(X)
#undef X
    return copy;
}

bool audit_options_name_logger(const audit_options *o, const char *class_name)
{
    static const char package[] = "org.apache.cassandra.audit.";
    size_t skipped = strncmp(o->logger, package, strlen(package)) == 0 ? strlen(package) : 0;
    return strcmp(o->logger + skipped, class_name) == 0;
}

int64_t audit_options_roll_us(const audit_options *o)
{
    for (size_t i = 0; i < ARRAY_LEN(cycles); i++)
        if (list_has(cycles[i].names, bytes_str(o->roll_cycle), bytes_eq_nocase))
            return cycles[i].seconds * INT64_C(1000000);
    return 0;
}

static int check_categories(const char *option, const char *list, err_info *err)
{
#define X(category) ", " #category
    static const char all[] = AUDIT_CATEGORIES(X);
#undef X
    for (bytes item; (item = take_item(&list)).n;)
        if (!list_has(all, item, bytes_eq_nocase))
            return err_set(err, ERR_INVALID, "%s: '%.*s' is not one of: %s", option, (int)item.n,
                           item.p, all + 2);
    return 0;
}

int audit_options_check(const audit_options *o, err_info *err)
{
    if (!audit_options_name_logger(o, "FileAuditLogger") &&
        !audit_options_name_logger(o, "BinAuditLogger") &&
        !audit_options_name_logger(o, "NoOpAuditLogger"))
        return err_set(err, ERR_INVALID,
                       "logger: '%s' is not one of: FileAuditLogger, BinAuditLogger, "
                       "NoOpAuditLogger",
                       o->logger);
    if (!audit_options_roll_us(o))
        return err_set(err, ERR_INVALID,
                       "roll_cycle: '%s' is unknown; use MINUTELY, HOURLY or DAILY", o->roll_cycle);
    if (o->max_queue_weight <= 0 || o->max_log_size <= 0)
        return err_set(err, ERR_INVALID, "%s: must be greater than 0",
                       o->max_log_size <= 0 ? "max_log_size" : "max_queue_weight");
    if (o->max_archive_retries < 0)
        return err_set(err, ERR_INVALID, "max_archive_retries: must not be negative");
    int r = check_categories("included_categories", o->included_categories, err);
    return r < 0 ? r : check_categories("excluded_categories", o->excluded_categories, err);
}

/* ---- filters ---- */

/* Exclusion wins. As in Cassandra, an excluded name does not count as an item of `included`. */
static bool passes(bytes value, const char *included, const char *excluded, equal_fn *equal)
{
    if (list_has(excluded, value, equal))
        return false;
    bool restricted = false;
    for (bytes item; (item = take_item(&included)).n;) {
        if (equal(item, value))
            return true;
        restricted = restricted || !list_has(excluded, item, equal);
    }
    return !restricted;
}

bool audit_options_accept(const audit_options *o, const audit_entry *e)
{
    /* A client must not be able to hide an attack by naming an excluded user or keyspace. */
    const char *users = e->type == AUDIT_LOGIN_ERROR ? "" : o->excluded_users;
    const char *keyspaces = e->type == AUDIT_UNAUTHORIZED_ATTEMPT ? "" : o->excluded_keyspaces;
    return passes(bytes_str(audit_category(e->type)), o->included_categories,
                  o->excluded_categories, bytes_eq_nocase) &&
           passes(e->user, o->included_users, users, bytes_eq) &&
           passes(e->keyspace, o->included_keyspaces, keyspaces, bytes_eq);
}
