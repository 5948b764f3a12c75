/* options_rc.c: cqlshrc, credentials and the environment. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "tools/cqlsh/config/options.h"

typedef enum rc_kind {
    RC_TEXT,
    RC_HOST,
    RC_SWITCH,
    RC_COLOR,
    RC_PORT,
    RC_SECONDS,
    RC_DIGITS,
    RC_PROTOCOL,
    RC_KEY
} rc_kind;

#define AT(field) offsetof(options_shell, field)
static const struct {
    const char *section, *key;
    rc_kind kind;
    size_t at;
} keys[] = {
    {"connection", "hostname", RC_HOST, AT(client.host)},
    {"connection", "port", RC_PORT, AT(client.port)},
    {"connection", "ssl", RC_SWITCH, AT(client.tls.on)},
    {"connection", "timeout", RC_SECONDS, AT(client.connect_timeout_s)},
    {"connection", "request_timeout", RC_SECONDS, AT(client.request_timeout_s)},
    {"authentication", "username", RC_TEXT, AT(client.user)},
    {"authentication", "password", RC_TEXT, AT(client.password)},
    {"authentication", "keyspace", RC_TEXT, AT(keyspace)},
    {"authentication", "credentials", RC_TEXT, AT(credentials)},
    {"auth_provider", "username", RC_TEXT, AT(client.user)},
    {"auth_provider", "password", RC_TEXT, AT(client.password)},
    {"ui", "color", RC_COLOR, AT(color)},
    {"ui", "float_precision", RC_DIGITS, AT(float_digits)},
    {"ui", "double_precision", RC_DIGITS, AT(double_digits)},
    {"ui", "time_format", RC_TEXT, AT(time_format)},
    {"ui", "timezone", RC_TEXT, AT(zone)},
    {"ui", "encoding", RC_TEXT, AT(encoding)},
    {"ui", "completekey", RC_KEY, AT(complete_key)},
    {"ui", "tty", RC_SWITCH, AT(tty)},
    {"tracing", "max_trace_wait", RC_SECONDS, AT(trace_wait_s)},
    {"history", "disabled", RC_SWITCH, AT(no_history)},
    {"cql", "version", RC_TEXT, AT(client.cql_version)},
    {"protocol", "version", RC_PROTOCOL, AT(client.protocol_version)},
    {"ssl", "certfile", RC_TEXT, AT(client.tls.certfile)},
    {"ssl", "validate", RC_SWITCH, AT(client.tls.validate)},
    {"ssl", "userkey", RC_TEXT, AT(client.tls.user_key)},
    {"ssl", "usercert", RC_TEXT, AT(client.tls.user_cert)},
};

static int parse_switch(const char *s, bool *ret, err_info *e)
{
    static const char *const words[] = {"0", "1", "no", "yes", "false", "true", "off", "on"};
    for (unsigned i = 0; i < 8; i++)
        if (!strcasecmp(s, words[i])) {
            *ret = i % 2;
            return 0;
        }
    return err_set(e, ERR_INVALID, "'%s' is neither true nor false.", s);
}

static int parse_color(const char *s, options_color *ret, err_info *e)
{
    bool on = false;
    int r = parse_switch(s, &on, e);
    if (r == 0)
        *ret = on ? COLOR_ALWAYS : COLOR_NEVER;
    return r;
}

/* As libedit names keys. */
static int parse_key(const char *s, const char **ret, err_info *e)
{
    bool control = s[0] == '^' && s[1] && !s[2];
    if (!control && strcasecmp(s, "tab"))
        return err_set(e, ERR_INVALID, "'%s' is neither tab nor a key like ^E.", s);
    *ret = control ? s : "^I";
    return 0;
}

static int check_host(const char *s, err_info *e)
{
    return isalnum((unsigned char)*s) || strchr(":_", *s)
               ? 0
               : err_set(e, ERR_INVALID, "%s is not a host name; write it without quotes.", s);
}

static int set(rc_kind kind, const char *value, void *to, err_info *e)
{
    switch (kind) {
    case RC_HOST:
        *(const char **)to = value;
        return check_host(value, e);
    case RC_TEXT:
        *(const char **)to = value;
        return 0;
    case RC_SWITCH:
        return parse_switch(value, to, e);
    case RC_COLOR:
        return parse_color(value, to, e);
    case RC_PORT:
        return options_parse_number("port number", value, 1, 65535, to, e);
    case RC_SECONDS:
        return options_parse_seconds("number of seconds", value, to, e);
    case RC_DIGITS:
        return options_parse_number("precision", value, 1, 17, to, e);
    case RC_PROTOCOL:
        return options_parse_number("protocol version", value, 3, 5, to, e);
    case RC_KEY:
        return parse_key(value, to, e);
    }
    return 0;
}

static int read_entry(const ini *rc, const ini_entry *entry, options_shell *o, err_info *e)
{
    err_info why = {0};
    if (!ini_is_verbatim(entry->key) && strchr("#;", *entry->value))
        return 0; /* empty, or only a comment: the default stays */
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (!strcmp(keys[i].section, entry->section) && !strcasecmp(keys[i].key, entry->key) &&
            set(keys[i].kind, entry->value, (char *)o + keys[i].at, &why) < 0)
            return err_set(e, ERR_INVALID, "%s:%u: [%s] %s: %s", rc->path, entry->line,
                           entry->section, entry->key, why.text);
    return 0;
}

int options_read_rc(const ini *rc, options_shell *o, err_info *e)
{
    int r = 0;
    o->rc = rc;
    for (uint32_t i = 0; i < rc->n && r == 0; i++)
        r = read_entry(rc, &rc->entries[i], o, e);
    return r;
}

void options_read_credentials(const ini *file, options_shell *o)
{
    static const char *const sections[] = {"PlainTextAuthProvider", "plain_text_auth"};
    for (int i = 0; i < 2; i++) {
        const char *user = ini_find(file, sections[i], "username"),
                   *password = ini_find(file, sections[i], "password");
        o->client.user = user ? user : o->client.user;
        o->client.password = password ? password : o->client.password;
    }
}

int options_read_environment(options_shell *o, const char *(*get)(const char *name), err_info *e)
{
    const char *host = get("CQLSH_HOST"), *port = get("CQLSH_PORT"),
               *certfile = get("SSL_CERTFILE"), *validate = get("SSL_VALIDATE");
    o->client.host = host && *host ? host : o->client.host;
    o->client.tls.certfile = certfile && *certfile ? certfile : o->client.tls.certfile;
    if (validate && *validate)
        o->client.tls.validate = strcasecmp(validate, "false");
    return port && *port ? options_parse_number("port number", port, 1, 65535, &o->client.port, e)
                         : 0;
}
