#include "tools/cqlsh/config/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/client/password_file.h"
#include "tools/client/password_prompt.h"
#include "tools/client/socket.h"
#include "tools/cqlsh/files.h"
#include "tools/cqlsh/format/clock.h"
#include "tools/terminal/encoding.h"

static const char *variable(const char *name)
{
    return getenv(name);
}

/* ---- files ---- */

static const char *find_rc(const char *named, arena *a)
{
    const char *old = file_path(a, "~/.cqlshrc"), *path = file_path(a, "~/.cassandra/cqlshrc");
    if (named) {
        const char *other = file_path(a, named);
        if (file_exists(other))
            return other;
        fprintf(
            stderr,
            "\nWarning: Specified cqlshrc location `%s` does not exist.  Using `%s` instead.\n\n",
            other, path);
    }
    return file_exists(path) || !file_exists(old) ? path : old;
}

/* Reads cqlshrc or the credentials file, which may both hold a password. */
static int read_ini(const char *path, arena *a, ini *ret, err_info *e)
{
    char *text;
    err_info why = {0};
    *ret = (ini){.path = path};
    if (!file_exists(path))
        return 0;
    if (password_file_read(path, PASSWORD_WHOLE_FILE, a, &text, &why) < 0)
        return err_set(e, ERR_IO, "Can't open '%s': %s", path, why.text);
    return ini_file_parse(bytes_str(text), path, INI_PYTHON, a, ret, e);
}

static int read_rc(const char *named, arena *a, options_shell *o, err_info *e)
{
    ini *rc = arena_new(a, ini);
    int r = read_ini(find_rc(named, a), a, rc, e);
    if (r == 0)
        r = options_read_rc(rc, o, e);
    if (r == 0 && o->client.password && !file_is_private(rc->path))
        fprintf(stderr,
                "\nWarning: Password is found in an insecure cqlshrc file. The file is owned or "
                "readable by other users on the system.\n");
    return r;
}

/* A secret that others can read is none; so the file is not used then. */
static int read_credentials(const char *named, arena *a, options_shell *o, err_info *e)
{
    ini file;
    const char *path = named ? named : o->credentials;
    path = file_path(a, path ? path : "~/.cassandra/credentials");
    if (!file_is_private(path)) {
        fprintf(stderr,
                "\nWarning: Credentials file '%s' exists but is not used, because:\n"
                "  a. the file owner is not the current user; or\n"
                "  b. the file is readable by group or other.\n"
                "Please ensure the file is owned by the current user and is not readable by group "
                "or other (chmod 600).\n\n",
                path);
        return 0;
    }
    int r = read_ini(path, a, &file, e);
    if (r == 0)
        options_read_credentials(&file, o);
    return r;
}

/* ---- the time zone ---- */

static void set_zone(const char *configured)
{
    const char *own = getenv("TZ");
    if (configured && !clock_is_zone(configured))
        fprintf(stderr, "Warning: could not recognize timezone '%s' specified in cqlshrc\n\n",
                configured);
    else if (configured && !own)
        clock_set_zone(configured);
    if (!own || !*own || *own == ':' || clock_is_zone(own))
        return;
    fprintf(stderr, "Warning: could not recognize timezone '%s' from environment value TZ\n\n",
            own);
    clock_set_zone("UTC");
}

static int check_encoding(const char *name, err_info *e)
{
    encoder c;
    int r = encoder_init(&c, name, e);
    encoder_done(&c);
    return r;
}

int settings_read(int argc, char **argv, arena *a, options_shell *o, err_info *e)
{
    options_shell told = options_shell_default;
    int r = options_read_arguments(argc, argv, &told, e);
    *o = options_shell_default;
    if (r < 0 || told.mode != OPTIONS_RUN) {
        o->mode = told.mode;
        return r;
    }
    r = read_rc(told.rc_file, a, o, e);
    if (r == 0)
        r = read_credentials(told.credentials, a, o, e);
    if (r == 0)
        r = options_read_environment(o, variable, e);
    if (r == 0)
        r = options_read_arguments(argc, argv, o, e);
    if (r == 0)
        r = check_encoding(o->encoding, e);
    if (o->client.port == 0)
        o->client.port = o->client.thrift ? 9160 : 9042;
    if (o->client.host == options_shell_default.client.host)
        o->client.host = socket_local_host(o->client.port, a);
    set_zone(o->zone);
    return r;
}

/* ---- before connecting ---- */

static int complete_tls(options_shell *o, arena *a, err_info *e)
{
    const char *of_host = o->rc ? ini_find(o->rc, "certfiles", o->client.host) : NULL;
    const char **paths[] = {&o->client.tls.certfile, &o->client.tls.user_key,
                            &o->client.tls.user_cert};
    if (getenv("SSL_VERSION") || (o->rc && ini_find(o->rc, "ssl", "version")))
        fputs("Warning: Explicit SSL and TLS versions in the cqlshrc file or in SSL_VERSION "
              "environment "
              "property are ignored as the protocol is auto-negotiated.\n\n",
              stderr);
    if (of_host && !getenv("SSL_CERTFILE"))
        o->client.tls.certfile = of_host;
    for (int i = 0; i < 3; i++)
        *paths[i] = *paths[i] ? file_path(a, *paths[i]) : NULL;
    if (!o->client.tls.validate || o->client.tls.certfile)
        return 0;
    return err_set(e, ERR_INVALID,
                   "Validation is enabled; SSL transport factory requires a valid certfile to be "
                   "specified. Please provide path to the certfile in [ssl] section as 'certfile' "
                   "option in %s (or use [certfiles] section) or set SSL_CERTFILE environment "
                   "variable.",
                   o->rc ? o->rc->path : "cqlshrc");
}

/* Others are programs in Python. */
static int check_provider(const ini *rc, err_info *e)
{
    const char *name = rc ? ini_find(rc, "auth_provider", "classname") : NULL;
    if (!name || !strcmp(name, "PlainTextAuthProvider"))
        return 0;
    return err_set(
        e, ERR_NOT_SUPPORTED,
        "%s: [auth_provider] classname: '%s' is not known, only PlainTextAuthProvider is", rc->path,
        name);
}

int settings_complete(options_shell *o, arena *a, err_info *e)
{
    if (check_provider(o->rc, e) < 0)
        return e->code;
    if (o->password_open)
        fputs("\nWarning: Using a password on the command line interface can be insecure.\n"
              "Recommendation: use the credentials file to securely provide the password.\n\n",
              stderr);
    if (o->client.user && !o->client.password &&
        password_ask("Password: ", a, &o->client.password, e) < 0)
        return e->code;
    return o->client.tls.on ? complete_tls(o, a, e) : 0;
}
