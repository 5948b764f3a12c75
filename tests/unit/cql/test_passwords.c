/* Redaction of statements: examples, and random mistakes in statements that hold a password. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/must.h"
#include "cql/parse/ast.h"
#include "cql/parse/passwords.h"
#include "tests/unit/test_main.h"

#define MASK "'*******'"

static void check_all(const char *(*redact)(const char *, arena *), const char *const cases[][2],
                      size_t n)
{
    arena a;
    arena_init(&a, 4096);
    for (size_t i = 0; i < n; i++)
        assert_string_equal(redact(cases[i][0], &a), cases[i][1] ? cases[i][1] : cases[i][0]);
    arena_done(&a);
}

static void other_statements_stay_whole(void **state)
{
    static const char *const cases[][2] = {
        {""},
        {"SELECT * FROM t WHERE k = 'a' -- why"},
        {"SELEC 'a' FROM"},
        {"SELECT password FROM users WHERE name = 'ann'"},
        {"SELECT * FROM system_auth.roles WHERE role = 'ann'"},
        {"INSERT INTO t (k, passport) VALUES (1, 'I forgot my password again')"},
        {"INSERT INTO roles (k) VALUES ('admin')"},
        {"UPDATE User SET 'name' = 'Ann' WHERE KEY = ann"},
        {"CREATE TABLE users (name text PRIMARY KEY, password text) WITH comment = 'all'"},
        {"GRANT SELECT ON system_auth.roles TO 'password_admin'"},
        {"CREATE ROLE 'ann' WITH LOGIN = true AND ACCESS TO DATACENTERS {'a', 'b'}"},
    };
    (void)state;
    check_all(without_passwords, cases, ARRAY_LEN(cases));
}

static void valid_statements_keep_their_structure(void **state)
{
    static const char *const cases[][2] = {
        {"CREATE ROLE 'password' WITH password='it''s' AND SUPERUSER = true;",
         "CREATE ROLE 'password' WITH password=" MASK " AND SUPERUSER = true;"},
        {"ALTER USER IF EXISTS 'u' WITH HASHED PASSWORD $$a'b$$ SUPERUSER",
         "ALTER USER IF EXISTS 'u' WITH HASHED PASSWORD " MASK " SUPERUSER"},
        {"ALTER ROLE r WITH PASSWORD/* old */='new' -- was: old",
         "ALTER ROLE r WITH PASSWORD /* ******* */ =" MASK " /* ******* */ "},
        {"ALTER ROLE r WITH OPTIONS = {'pin': 1234}",
         "ALTER ROLE r WITH OPTIONS = {" MASK ": " MASK "}"},
        {"UPDATE system_auth.roles SET salted_hash = 'h', is_superuser = true WHERE role = 'r'",
         "UPDATE system_auth.roles SET salted_hash = " MASK
         ", is_superuser = true WHERE role = 'r'"},
        {"INSERT INTO \"roles\" JSON '{\"\\u0073alted_hash\": \"h\"}'",
         "INSERT INTO \"roles\" JSON " MASK},
        {"INSERT INTO users (id, \"Password\") VALUES (1, 0x70)",
         "INSERT INTO users (id, \"Password\") VALUES (" MASK ", " MASK ")"},
        {"INSERT INTO users JSON '{\"password\": \"p\"}'", "INSERT INTO users JSON " MASK},
        {"SELECT * FROM users WHERE password = 'p'", "SELECT * FROM users WHERE password = " MASK},
        {"DROP TABLE t /* ALTER ROLE r WITH PASSWORD = 'p' */", "DROP TABLE t /* ******* */ "},
    };
    (void)state;
    check_all(without_passwords, cases, ARRAY_LEN(cases));
}

static void mistyped_statements_are_cut(void **state)
{
    static const char *const cases[][2] = {
        {"CREATE ROLE p WITH PASSWORD = 'x' LOGIN = true", "CREATE ROLE p WITH PASSWORD = " MASK},
        {"CREATE ROLE p WITH PASSWORD = 'a'b'", "CREATE ROLE p WITH PASSWORD = " MASK},
        {"CREATE ROLE p WITH PASSWORD = select", "CREATE ROLE p WITH PASSWORD = " MASK},
        {"CRATE ROLE p WITH PW \"x\"", "CRATE ROLE p WITH " MASK},
        {"CREATE USER p IDENTIFIED BY x", "CREATE USER " MASK},
        {"ALTER ROLE 'p WITH PASSWORD = 'x'", "ALTER ROLE " MASK},
        {"ALTER ROLE p WITH PASSWORD = \xe2\x80\x98x\xe2\x80\x99",
         "ALTER ROLE p WITH PASSWORD = " MASK},
        {"BEGIN BATCH CREATE USER p WITH PASSWORD 'x' APPLY BATCH",
         "BEGIN BATCH CREATE USER p WITH PASSWORD " MASK},
        {"UPDATE users SET 'password' = x WHERE KEY = ann", "UPDATE users SET " MASK},
    };
    (void)state;
    check_all(without_passwords, cases, ARRAY_LEN(cases));
}

static void the_log_gets_no_literals(void **state)
{
    static const char *const cases[][2] = {
        {"SELECT \"V\" FROM t2 WHERE k IN ('a', $$b$$) AND c > -1.5 AND d = 0xff AND e = true",
         "SELECT \"V\" FROM t2 WHERE k IN (?, ?) AND c > ? AND d = ? AND e = ?"},
        {"SELECT */* Ann */FROM t WHERE k = 123e4567-e89b-12d3-a456-426614174000 // Bob",
         "SELECT * FROM t WHERE k = ?"},
    };
    (void)state;
    check_all(without_literals, cases, ARRAY_LEN(cases));
}

static void bound_values_may_be_passwords(void **state)
{
    (void)state;
    assert_true(may_hold_password(BYTES_LIT("INSERT INTO system_auth.roles JSON ?")));
    assert_true(may_hold_password(BYTES_LIT("UPDATE users SET password = ? WHERE k = ?")));
    assert_true(may_hold_password(BYTES_LIT("/*\0*/ CREATE ROLE p WITH PASSWORD 'x'")));
    assert_false(may_hold_password(BYTES_LIT("SELECT password FROM users WHERE k = ?")));
    assert_false(may_hold_password(BYTES_NULL));
}

/* ---- random mistakes ---- */

/* Both halves of the password; no mistake splits a half. */
#define FIRST "Zq7xK"
#define SECOND "Vj9wY"

static uint64_t draw(uint64_t *seed, uint64_t n)
{
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (*seed >> 33) % n;
}

#define PICK(seed, list) ((list)[draw(seed, ARRAY_LEN(list))])

/* Bytes 1 and 2 stand for the halves of the password while the statement is changed. */
static void draft_statement(uint64_t *seed, buf *text)
{
    static const char *const forms[][2] = {
        {"CREATE ROLE ann WITH PASSWORD = ", " AND LOGIN = true"},
        {"create role if not exists 'ann' with login = true and password = ", ";"},
        {"ALTER ROLE \"ann\" WITH HASHED PASSWORD = ", ""},
        {"CREATE USER ann WITH PASSWORD ", " NOSUPERUSER"},
        {"alter user ann with password ", ""},
        {"CREATE ROLE ann WITH OPTIONS = {'password': ", "}"},
        {"ALTER ROLE ann WITH LOGIN = true /* AND PASSWORD = ", " */"},
        {"BEGIN BATCH CREATE ROLE ann WITH PASSWORD = ", "; APPLY BATCH"},
        {"UPDATE system_auth.roles SET salted_hash = ", " WHERE role = 'ann'"},
        {"BEGIN BATCH INSERT INTO system_auth.roles (role, salted_hash) VALUES ('ann', ",
         ") APPLY BATCH"},
    };
    static const char *const secrets[] = {"'\1\2'",   "'\1''\2'", "$$\1'\2$$", "'\1 WITH \2'",
                                          "'\1--\2'", "'\1*/\2'", "'\1\n\2'",  "'\1;\"\2'"};
    size_t form = draw(seed, ARRAY_LEN(forms));
    buf_printf(text, "%s%s%s", forms[form][0], PICK(seed, secrets), forms[form][1]);
}

static void replace(buf *text, size_t at, size_t n, const char *with)
{
    buf changed = {0};
    buf_put(&changed, text->p, at);
    buf_str(&changed, with);
    buf_put(&changed, text->p + at + n, text->n - at - n);
    buf_done(text);
    *text = changed;
}

/* Drops, adds, replaces or swaps a character, or drops the rest of a word. */
static void make_mistake(uint64_t *seed, buf *text)
{
    static const char *const noise[] = {"'",  "\"", "$$", " ",     "\n",           "=",   ";",
                                        "--", "//", "/*", "*/",    "/**/",         "x",   "(",
                                        ",",  "\\", "#",  " AND ", "\xe2\x80\x98", "\xff"};
    size_t at = draw(seed, text->n - 1), word = 0;
    switch (draw(seed, 5)) {
    case 0:
        replace(text, at, 1, "");
        break;
    case 1:
        replace(text, at, 0, PICK(seed, noise));
        break;
    case 2:
        replace(text, at, 1, PICK(seed, noise));
        break;
    case 3:
        replace(text, at, 2, (char[]){(char)text->p[at + 1], (char)text->p[at], 0});
        break;
    default:
        while (at + word < text->n && text->p[at + word] >= 'A')
            word++;
        replace(text, at, word, "");
        break;
    }
}

static const char *with_password(bytes text, arena *a)
{
    buf all = {0};
    for (size_t i = 0; i < text.n; i++)
        buf_bytes(&all, text.p[i] == 1   ? BYTES_LIT(FIRST)
                        : text.p[i] == 2 ? BYTES_LIT(SECOND)
                                         : bytes_of(text.p + i, 1));
    const char *statement = arena_str(a, buf_view(&all));
    buf_done(&all);
    return statement;
}

static bool shows_password(const char *text)
{
    return strstr(text, FIRST) || strstr(text, SECOND);
}

/* A statement in which nothing says any more that it is about a password is like any other. */
static bool is_recognizable(const char *text)
{
    static const char *const starts[] = {"create role ", "alter role ", "create user ",
                                         "alter user "};
    for (size_t i = 0; i < ARRAY_LEN(starts); i++)
        if (strcasestr(text, starts[i]) == text)
            return true;
    return strcasestr(text, "password") || strstr(text, "salted_hash");
}

/* The mistakes have made a valid statement about a role whose name is a part of the password. */
static bool is_role_name(const char *text, arena *a)
{
    const ast_statement *s;
    return cql_parse(bytes_str(text), a, &s, NULL) == 0 &&
           (s->kind == AST_CREATE_ROLE || s->kind == AST_ALTER_ROLE) &&
           (strcasestr(arena_str(a, s->create_role->name), FIRST) ||
            strcasestr(arena_str(a, s->create_role->name), SECOND));
}

static void check_mistakes(uint64_t seed)
{
    arena a;
    buf text = {0};
    uint64_t state = seed;
    arena_init(&a, 4096);
    draft_statement(&state, &text);
    for (unsigned mistakes = 0; mistakes <= 4; mistakes++) {
        const char *sent = with_password(buf_view(&text), &a), *shown = without_passwords(sent, &a);
        bool must_hide = shows_password(sent) && !is_role_name(sent, &a) &&
                         (mistakes <= 1 || is_recognizable(sent));
        if (must_hide && (shows_password(shown) || !may_hold_password(bytes_str(sent))))
            fail_msg("seed %llu:\n%s\nis shown as\n%s", (unsigned long long)seed, sent, shown);
        make_mistake(&state, &text);
    }
    buf_done(&text);
    arena_done(&a);
}

/* SEEDS in the environment makes it run longer. */
static void no_mistake_shows_the_password(void **state)
{
    const char *wanted = getenv("SEEDS");
    uint64_t seeds = wanted ? strtoull(wanted, NULL, 10) : 20000;
    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        check_mistakes(seed);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_statements_stay_whole),
        cmocka_unit_test(valid_statements_keep_their_structure),
        cmocka_unit_test(mistyped_statements_are_cut),
        cmocka_unit_test(the_log_gets_no_literals),
        cmocka_unit_test(bound_values_may_be_passwords),
        cmocka_unit_test(no_mistake_shows_the_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
