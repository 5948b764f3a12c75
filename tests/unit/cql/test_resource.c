/* Resources keep what they are through their stored names, and lie in one another up to a root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/must.h"
#include "cql/auth/resource.h"
#include "tests/unit/test_main.h"

static const struct {
    resource r;
    const char *name, *text, *permissions, *around;
} cases[] = {
    {{ON_DATA, NULL, NULL},
     "data",
     "<all keyspaces>",
     "CREATE, ALTER, DROP, SELECT, MODIFY, AUTHORIZE, UNMASK, SELECT_MASKED",
     NULL},
    {{ON_DATA, "ks", NULL},
     "data/ks",
     "<keyspace ks>",
     "CREATE, ALTER, DROP, SELECT, MODIFY, AUTHORIZE, UNMASK, SELECT_MASKED",
     "data"},
    {{ON_DATA, "ks", ALL_TABLES},
     "data/ks/*",
     "<all tables in ks>",
     "CREATE, ALTER, DROP, SELECT, MODIFY, AUTHORIZE, UNMASK, SELECT_MASKED",
     "data/ks"},
    {{ON_DATA, "ks", "t"},
     "data/ks/t",
     "<table ks.t>",
     "ALTER, DROP, SELECT, MODIFY, AUTHORIZE, UNMASK, SELECT_MASKED",
     "data/ks/*"},
    {{ON_ROLES, NULL, NULL},
     "roles",
     "<all roles>",
     "CREATE, ALTER, DROP, AUTHORIZE, DESCRIBE",
     NULL},
    {{ON_ROLES, NULL, "a/b"},
     "roles/a/b",
     "<role a/b>",
     "ALTER, DROP, AUTHORIZE, DESCRIBE",
     "roles"},
    {{ON_FUNCTIONS, "ks", NULL},
     "functions/ks",
     "<all functions in ks>",
     "CREATE, ALTER, DROP, AUTHORIZE, EXECUTE",
     "functions"},
    {{ON_MBEANS, NULL, "a:type=B"},
     "mbean/a:type=B",
     "<mbean a:type=B>",
     "SELECT, MODIFY, AUTHORIZE, DESCRIBE, EXECUTE",
     "mbean"},
};

static void resources_have_names_and_parents(void **state)
{
    (void)state;
    arena a;
    arena_init(&a, 1024);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        resource r;
        assert_true(resource_parse(cases[i].name, &a, &r));
        assert_string_equal(resource_name(&r, &a), cases[i].name);
        assert_string_equal(resource_text(&r, &a), cases[i].text);
        assert_string_equal(resource_text(&cases[i].r, &a), cases[i].text);
        assert_string_equal(permission_names(resource_permissions(&r), &a), cases[i].permissions);
        resource_chain chain = resource_chain_of(&r, &a);
        assert_true(bytes_eq_str(chain.names[0], cases[i].name));
        assert_int_equal(chain.n > 1, cases[i].around != NULL);
        if (cases[i].around)
            assert_true(bytes_eq_str(chain.names[1], cases[i].around));
    }
    assert_false(resource_parse("datum/ks", &a, &(resource){0}));
    assert_false(resource_parse("", &a, &(resource){0}));
    arena_done(&a);
}

static void permissions_have_names(void **state)
{
    (void)state;
    assert_int_equal(permission_named(BYTES_LIT("MODIFY")), MAY_MODIFY);
    assert_int_equal(permission_named(BYTES_LIT("READ")), 0);
    assert_string_equal(permission_name(MAY_EXECUTE), "EXECUTE");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(resources_have_names_and_parents),
        cmocka_unit_test(permissions_have_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
