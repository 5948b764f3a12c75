#include "server/membership/secret/secret_file.h"

#include <sys/stat.h>

#include "base/hex.h"
#include "base/must.h"

enum { FILE_BYTES_MAX = 4096, DIGITS = 2 * SECRET_BYTES };

static const char *const rank_names[] = {[RANK_NONE] = "former",
                                         [RANK_RANDOM] = "random",
                                         [RANK_PASSWORD] = "password",
                                         [RANK_FIXED] = "fixed"};

void secret_list_push(secret_list *l, const secret_key *secret, secret_rank rank)
{
    secret_list next = {{*secret}, 1, rank};
    for (unsigned i = 0; i < l->n && next.n < ARRAY_LEN(next.at); i++)
        if (memcmp(&l->at[i], secret, sizeof *secret) != 0)
            next.at[next.n++] = l->at[i];
    *l = next;
}

static bool parse_digits(const char *text, arena *a, secret_key *ret)
{
    const bytes key = strlen(text) == DIGITS ? hex_parse(a, bytes_str(text)) : BYTES_NULL;
    if (key.p)
        memcpy(ret->b, key.p, SECRET_BYTES);
    return key.p;
}

/* ---- the file ---- */

typedef struct file_job {
    const node *node;
    arena arena;
    const char *path;
    bytes text;
} file_job;

static void job_init(file_job *x, const node *n)
{
    *x = (file_job){n};
    arena_init_shared(&x->arena, FILE_BYTES_MAX);
    x->path = arena_printf(&x->arena, "%s/cluster_secret", n->config->data_file_directories.p[0]);
}

static int read_text(void *arg, err_info *err)
{
    file_job *x = arg;
    return env_read_file(x->node->home, x->path, FILE_BYTES_MAX, &x->arena, &x->text, err);
}

static int write_text(void *arg, err_info *err)
{
    const file_job *x = arg;
    const int r = env_write_file(x->node->home, x->path, x->text, err);
    if (r == 0 && x->node->config->world_readable_files)
        chmod(x->path, S_IRUSR | S_IWUSR | S_IRGRP);
    return r;
}

static bool parse_lines(char *text, arena *a, secret_list *ret)
{
    for (char *digits, *rest; (digits = strtok_r(text, " \r\n", &rest)); text = NULL) {
        const char *word = strtok_r(NULL, " \r\n", &rest);
        if (!word || ret->n == ARRAY_LEN(ret->at) || !parse_digits(digits, a, &ret->at[ret->n]))
            return false;
        for (secret_rank r = RANK_RANDOM; r <= RANK_FIXED && !ret->n; r++)
            if (strcmp(word, rank_names[r]) == 0)
                ret->rank = r;
        ret->n++;
    }
    return ret->rank != RANK_NONE;
}

int co_fn secret_file_read(node *n, secret_list *ret, err_info *err)
{
    file_job x;
    job_init(&x, n);
    *ret = (secret_list){0};
    int r = env_offload_job(n->home, POOL_IO, read_text, &x, err);
    if (r == ERR_TOO_LARGE ||
        (r == 0 && !parse_lines(arena_str(&x.arena, x.text), &x.arena, ret))) {
        log_warn(n->home->log, "Ignoring %s, which is damaged", x.path);
        *ret = (secret_list){0};
    }
    arena_done(&x.arena);
    return r == ERR_NOT_FOUND || r == ERR_TOO_LARGE ? 0 : r;
}

int co_fn secret_file_write(node *n, const secret_list *l, err_info *err)
{
    file_job x;
    buf text = {0};
    job_init(&x, n);
    for (unsigned i = 0; i < l->n; i++) {
        hex_put(&text, "", bytes_of(l->at[i].b, SECRET_BYTES));
        buf_printf(&text, " %s\n", rank_names[i ? RANK_NONE : l->rank]);
    }
    x.text = buf_finish(&text, &x.arena);
    const int r = env_offload_job(n->home, POOL_IO, write_text, &x, err);
    arena_done(&x.arena);
    return r;
}

/* ---- the configuration ---- */

typedef struct derivation {
    const key_engine *engine;
    const char *text, *cluster_name;
    secret_key secret;
} derivation;

static int derive(void *arg, err_info *err)
{
    derivation *x = arg;
    arena a;
    arena_init_shared(&a, 256);
    const char *salt = arena_printf(&a, "ilion cluster secret %s", x->cluster_name);
    const bool done = parse_digits(x->text, &a, &x->secret) ||
                      x->engine->stretch(bytes_str(x->text), bytes_str(salt), &x->secret);
    arena_done(&a);
    return done ? 0 : err_set(err, ERR_CONFIG, "OpenSSL cannot derive the cluster's secret");
}

void secret_list_make_up(env *e, secret_list *ret)
{
    *ret = (secret_list){.n = 1, .rank = RANK_RANDOM};
    env_secret(e, ret->at[0].b, SECRET_BYTES);
}

int co_fn secret_list_derive(node *n, const key_engine *engine, const char *text, secret_rank rank,
                             secret_list *l, err_info *err)
{
    derivation x = {engine, text, n->config->cluster_name};
    const int r = env_offload_job(n->home, POOL_IO, derive, &x, err);
    if (r == 0)
        secret_list_push(l, &x.secret, rank);
    return r;
}
