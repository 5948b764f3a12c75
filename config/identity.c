/* identity.c: checks the options of external logins. */
#include "config/identity.h"

#include <ctype.h>

#include "base/must.h"
#include "base/text.h"
#include "base/unicode.h"
#include "config/internal.h"

static bool is_given(const char *text)
{
    return text && *text;
}

/* Whether the yaml or a property has set a key below this map. */
static bool has_key_below(const config *c, const char *map)
{
    for (size_t i = 0; i < config_n_keys; i++)
        if (config_keys[i].type < T_MAP && c->state->row[i].set &&
            strncmp(config_keys[i].name, map, strlen(map)) == 0)
            return true;
    return false;
}

static int fail_missing(err_info *e, const char *key, const char *what)
{
    return err_set(e, ERR_CONFIG, "%s is not set; set it to %s", key, what);
}

static bool is_host(const char *text)
{
    static const char name[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    const bool is_ipv6 = strchr(text, ':') != strrchr(text, ':');
    return *text && !text[strspn(text, is_ipv6 ? "0123456789abcdefABCDEF:." : name)];
}

static int check_servers(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->ldap_hosts);
    if (!c->ldap_hosts.n)
        return fail_missing(e, "ldap_options.server_host", "the directory's host names");
    for (size_t i = 0; i < c->ldap_hosts.n; i++)
        if (!is_host(c->ldap_hosts.p[i]))
            return config_fail(e, &at,
                               "'%s' is not a host name or an address; write it without a scheme "
                               "or a port, and separate several with commas",
                               c->ldap_hosts.p[i]);
    if (c->ldap_use_ssl == c->ldap_use_tls)
        return err_set(e, ERR_CONFIG,
                       "ldap_options needs either use_ssl: true (LDAPS) or use_tls: true "
                       "(StartTLS), because the node sends passwords to the directory");
    if (!is_given(c->ldap_truststore))
        return fail_missing(e, "ldap_options.truststore_path",
                            "a PEM file with the directory's CA");
    if (c->ldap_port == CONFIG_AUTO)
        c->ldap_port = c->ldap_use_ssl ? 636 : 389;
    return 0;
}

/* Skips "attribute=value" in a search filter. Returns NULL if it is malformed. */
static const char *skip_comparison(const char *p)
{
    const char *attribute = p;
    while (isalnum((unsigned char)*p) || (*p && strchr("-_.;:", *p)))
        p++;
    if (p == attribute)
        return NULL;
    p += *p && strchr("~<>", *p);
    if (*p != '=')
        return NULL;
    for (; *p && *p != '(' && *p != ')'; p++) {
        if (*p != '\\' || (isxdigit((unsigned char)p[1]) && isxdigit((unsigned char)p[2])))
            continue;
        if (!*++p || !strchr("*()\\", *p))
            return NULL;
    }
    return p;
}

static const char *skip_blanks(const char *p)
{
    return !p ? NULL : p + strspn(p, " \t\n");
}

/* Skips a filter in parentheses (RFC 4515), with the blanks that libldap allows in it. Returns NULL
 * if it is malformed. */
static const char *skip_filter(const char *p)
{
    p = skip_blanks(p + 1);
    const char sign = *p;
    unsigned operands = 0;
    if (sign == '&' || sign == '|' || sign == '!')
        for (p = skip_blanks(p + 1); p && *p == '('; operands++)
            p = skip_blanks(skip_filter(p));
    else
        p = skip_comparison(p);
    return p && *p == ')' && (sign != '!' || operands == 1) ? p + 1 : NULL;
}

/* Whether the text is a valid search filter. A single comparison needs no parentheses. */
static bool is_filter(const char *text)
{
    const char *end = *text == '(' ? skip_filter(text) : skip_comparison(text);
    return end && !*end;
}

int config_parse_search_password(bytes content, const char *path, bytes *ret, err_info *e)
{
    bytes text, password = BYTES_EMPTY;
    unsigned lines = 0;
    if (unicode_of_file(content, path, &text, e) < 0)
        return ERR_CONFIG;
    for (size_t start = 0, end = 0; start < text.n; start = ++end) {
        while (end < text.n && text.p[end] != '\r' && text.p[end] != '\n')
            end++;
        const bytes line = bytes_of(text.p + start, end - start);
        if (text_trim(line, " \t").n) {
            password = line;
            lines++;
        }
    }
    if (lines != 1)
        return err_set(e, ERR_CONFIG, "%s must have one line, with only the password", path);
    *ret = password;
    return 0;
}

/* Sets search_password from search_password_file, if that is given. */
static int read_search_password(config *c, err_info *e)
{
    const config_where at = config_origin(c, &c->ldap_search_password_file);
    const char *path = c->ldap_search_password_file;
    err_info why = {0};
    bytes text;
    if (!is_given(path))
        return 0;
    if (is_given(c->ldap_search_password))
        return config_fail(e, &at, "cannot be set together with search_password");
    if (config_slurp(c, path, &text, &why) < 0 ||
        config_parse_search_password(text, path, &text, &why) < 0)
        return config_fail(e, &at, "%s", why.text);
    c->ldap_search_password = arena_str(&c->mem, text);
    return 0;
}

/* Validates the ldap_options of the search that finds a user's entry in the directory. */
static int check_search(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->ldap_search_filter);
    if (!is_given(c->ldap_search_base))
        return fail_missing(e, "ldap_options.user_search_base", "the entry below which people are");
    if (!c->ldap_search_filter || !strstr(c->ldap_search_filter, "{0}"))
        return config_fail(e, &at, "must contain {0}, which stands for the login name");
    if (!is_filter(c->ldap_search_filter))
        return config_fail(e, &at,
                           "is not a search filter such as (&(uid={0})(ou=staff)); check its "
                           "parentheses, remove blanks around it, and write (, ) and \\ in a value "
                           "as \\28, \\29 and \\5c");
    if (read_search_password(c, e) < 0)
        return e->code;
    if (is_given(c->ldap_search_dn) != is_given(c->ldap_search_password))
        return err_set(e, ERR_CONFIG,
                       "ldap_options needs both search_dn and search_password, or neither for an "
                       "anonymous search");
    return 0;
}

static int check_directory(config *c, err_info *e)
{
    int r = check_servers(c, e);
    return r < 0 ? r : check_search(c, e);
}

static int check_tokens(config *c, err_info *e)
{
    if (!is_given(c->jwt_issuer))
        return fail_missing(e, "jwt_options.issuer", "the iss claim of the tokens");
    if (!is_given(c->jwt_audience))
        return fail_missing(e, "jwt_options.audience",
                            "the aud claim of the tokens for this cluster");
    if (is_given(c->jwt_keys_file) == is_given(c->jwt_keys_command))
        return err_set(e, ERR_CONFIG, "jwt_options needs either keys_file or keys_command");
    return 0;
}

static int check_admin_certificates(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->admin_certificate_logins);
    if (!c->admin_encryption || !c->admin_certificate_logins)
        return 0;
    if (strcmp(c->authenticator, "AllowAllAuthenticator") == 0) {
        config_warn(c, "%s has no effect with AllowAllAuthenticator", at.name);
        c->admin_certificate_logins = false;
        return 0;
    }
    if (strncmp(c->authenticator, "MutualTls", strlen("MutualTls")) == 0 && c->client_encryption &&
        c->client_require_client_auth)
        return 0;
    return config_fail(e, &at,
                       "requires a MutualTls authenticator, and client_encryption_options with "
                       "enabled: true and require_client_auth: true or optional");
}

/* Validates the options for administrators' certificates, ldap_options and jwt_options. With
 * AllowAllAuthenticator, the last two cause only a warning, so that an operator can turn logins off
 * with one key. */
int config_check_identity(config *c, err_info *e)
{
    static const struct {
        const char *name;
        int (*check)(config *, err_info *);
    } maps[] = {{"ldap_options", check_directory}, {"jwt_options", check_tokens}};
    int r = check_admin_certificates(c, e);
    for (size_t i = 0; i < ARRAY_LEN(maps) && r == 0; i++) {
        if (!has_key_below(c, maps[i].name))
            continue;
        if (strcmp(c->authenticator, "AllowAllAuthenticator") == 0)
            config_warn(c, "%s has no effect with AllowAllAuthenticator", maps[i].name);
        else
            r = maps[i].check(c, e);
    }
    return r;
}
