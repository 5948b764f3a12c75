/* format_objects.c: -F json and -F yaml.
 *
 * They break lines and quote as Cassandra's libraries do, because scripts read both formats with
 * grep too.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/real.h"
#include "base/text.h"
#include "tools/nodetool/format.h"

/* JSON has no NaN, so values hold YAML's word for it as a string. */
static const char NOT_A_NUMBER[] = ".NaN";

json_t *format_real(double v)
{
    return isnan(v) ? json_string(NOT_A_NUMBER) : json_real(v);
}

static bool is_nan(const json_t *v)
{
    return json_is_string(v) && strcmp(json_string_value(v), NOT_A_NUMBER) == 0;
}

/* Appends any value as JSON on one line. A real has its shortest digits. */
static void put_value(buf *out, const json_t *v)
{
    char number[40];
    char *text autofree = json_dumps(v, JSON_ENCODE_ANY);
    format_double(json_real_value(v), number);
    buf_str(out, json_is_real(v) ? number : text);
}

/* ---- JSON ---- */

/* Appends a value whose line is indented `depth` times. Cassandra replaces NaN by null in the
 * second level, and quotes it elsewhere. */
static void put_json(buf *out, json_t *v, int depth)
{
    const char *key, *separator = "";
    json_t *member;
    size_t i;
    if (json_is_object(v)) {
        buf_str(out, "{");
        json_object_foreach(v, key, member)
        {
            json_t *name = json_string(key);
            buf_printf(out, "%s\n%*s", separator, 2 * depth + 2, "");
            put_value(out, name);
            buf_str(out, " : ");
            put_json(out, member, depth + 1);
            json_decref(name);
            separator = ",";
        }
        buf_printf(out, "%s%*s}", *separator ? "\n" : " ", *separator ? 2 * depth : 0, "");
    } else if (json_is_array(v)) {
        buf_str(out, "[");
        json_array_foreach(v, i, member)
        {
            buf_str(out, i ? ", " : " ");
            put_json(out, member, depth);
        }
        buf_str(out, " ]");
    } else if (is_nan(v)) {
        buf_str(out, depth == 2 ? "null" : "\"NaN\"");
    } else {
        put_value(out, v);
    }
}

/* ---- YAML ---- */

/* Whether YAML would take the text for something else: a number, a time, a word or syntax. */
static bool needs_quotes(const char *s)
{
    static const char *const words[] = {"true", "false", "null", "yes", "no", "on", "off"};
    char *end;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strcasecmp(s, words[i]) == 0)
            return true;
    if (!*s || strchr(" -?:,[]{}#&*!|>'\"%@`~.+=<", *s) || strstr(s, ": ") || strstr(s, " #") ||
        strchr(": ", s[strlen(s) - 1]))
        return true;
    (void)real_scan(s, false, &end);
    return *s >= '0' && *s <= '9' && (!*end || !s[strspn(s, "0123456789_:.-Tb")]);
}

/* Appends a key or a string. */
static void put_yaml_text(buf *out, const char *s)
{
    if (needs_quotes(s))
        text_put_quoted(out, bytes_str(s), '\'');
    else
        buf_str(out, s);
}

/* Appends a value that fits on the line, and ends the line. */
static void put_yaml_value(buf *out, const json_t *v)
{
    if (is_nan(v))
        buf_str(out, NOT_A_NUMBER);
    else if (json_is_string(v))
        put_yaml_text(out, json_string_value(v));
    else
        put_value(out, v);
    buf_str(out, "\n");
}

static void put_yaml_object(buf *out, json_t *v, int depth, bool begun);

/* Appends a line for each item, which is a plain value or an object. */
static void put_yaml_list(buf *out, json_t *list, int depth)
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
    {
        buf_printf(out, "%*s- ", 2 * depth, "");
        if (json_object_size(item))
            put_yaml_object(out, item, depth + 1, true);
        else
            put_yaml_value(out, item);
    }
}

/* Appends a line for each member. begun: the first line is indented already. */
static void put_yaml_object(buf *out, json_t *v, int depth, bool begun)
{
    const char *key;
    json_t *member;
    json_object_foreach(v, key, member)
    {
        const bool is_list = json_array_size(member) > 0;
        buf_printf(out, "%*s", begun ? 0 : 2 * depth, "");
        begun = false;
        put_yaml_text(out, key);
        buf_str(out, is_list || json_object_size(member) ? ":\n" : ": ");
        if (is_list)
            put_yaml_list(out, member, depth);
        else if (json_object_size(member))
            put_yaml_object(out, member, depth + 1, false);
        else
            put_yaml_value(out, member);
    }
}

int format_object(buf *out, json_t *v, const char *format, err_info *err)
{
    const bool yaml = strcmp(format, "yaml") == 0;
    if (!yaml && strcmp(format, "json") != 0)
        return err_set(err, ERR_INVALID, "arguments for -F are json,yaml only.");
    if (yaml)
        put_yaml_object(out, v, 0, false);
    else
        put_json(out, v, 0);
    buf_str(out, "\n");
    return 0;
}
