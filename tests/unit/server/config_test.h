/* config_test.h: a host that a test knows, and shorthands to load text. */
#pragma once
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "config/config.h"
#include "config/internal.h"

static inline int test_resolve(void *arg, const char *name, char *ret_ip, size_t cap)
{
    (void)arg;
    if (strspn(name, "0123456789.:abcdef") == strlen(name))
        return snprintf(ret_ip, cap, "%s", name) > 0 ? 0 : ERR_NOT_FOUND;
    if (strcmp(name, "node1") == 0)
        return snprintf(ret_ip, cap, "10.20.30.40") > 0 ? 0 : ERR_NOT_FOUND;
    return ERR_NOT_FOUND;
}

static inline int test_interface(void *arg, const char *name, bool ipv6, char *ret_ip, size_t cap)
{
    (void)arg;
    if (strcmp(name, "eth7") != 0)
        return ERR_NOT_FOUND;
    snprintf(ret_ip, cap, "%s", ipv6 ? "fe80::7" : "10.7.7.7");
    return 0;
}

static const config_host test_host = {test_resolve, test_interface, "node1", NULL, 3};

/* NULL and the sentence in e when it is refused. */
static inline config *load_text(const char *yaml, err_info *e)
{
    const config_source source = {.host = &test_host};
    config *c = config_new();
    *e = (err_info){0};
    if (config_parse_yaml(c, "c.yaml", bytes_str(yaml), e) < 0 || config_finish(c, &source, e) < 0)
        return config_free(c);
    return c;
}

static inline config *loads(const char *yaml)
{
    err_info e;
    config *c = load_text(yaml, &e);
    if (!c)
        fail_msg("%s\n%s", e.text, yaml);
    return c;
}

/* The text is refused with exactly this sentence. */
static inline void refuses(const char *yaml, const char *sentence)
{
    err_info e;
    config *c = load_text(yaml, &e);
    if (c)
        fail_msg("accepted: %s", yaml);
    assert_string_equal(e.text, sentence);
    assert_int_equal(e.code, ERR_CONFIG);
}

static inline bool str_equal(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static inline bool config_value_equal(const config_key *k, const config *a, const config *b)
{
    const char *pa = (const char *)a + k->offset, *pb = (const char *)b + k->offset;
    switch (k->type) {
    case T_BOOL:
        return *(const bool *)pa == *(const bool *)pb;
    case T_INT:
    case T_MS:
    case T_BYTES:
    case T_RATE:
        return *(const int64_t *)pa == *(const int64_t *)pb;
    case T_REAL:
        return *(const double *)pa == *(const double *)pb;
    case T_ENUM:
        return *(const int *)pa == *(const int *)pb;
    case T_STR:
    case T_CLASS:
        return str_equal(*(char *const *)pa, *(char *const *)pb);
    case T_LIST:
    case T_CSV: {
        const config_list *la = (const config_list *)pa, *lb = (const config_list *)pb;
        for (size_t i = 0; i < la->n && i < lb->n; i++)
            if (!str_equal(la->p[i], lb->p[i]))
                return false;
        return la->n == lb->n;
    }
    default:
        return true;
    }
}
