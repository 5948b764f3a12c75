/* test_main.h: the entry point of a file of unit tests.
 *
 * The files of a folder are linked into one program. `unit_storage test_btree.c [ARGUMENT...]` runs
 * the TEST_MAIN of that file, whose argv[0] is then the file's name.
 */
#pragma once

typedef int test_main_fn(int argc, char **argv);
void test_main_register(const char *path, test_main_fn *fn);

#define TEST_MAIN()                                                                                \
    static test_main_fn test_main;                                                                 \
    __attribute__((constructor)) static void register_test_main(void)                              \
    {                                                                                              \
        test_main_register(__FILE__, test_main);                                                   \
    }                                                                                              \
    static int test_main(__attribute__((unused)) int argc, __attribute__((unused)) char **argv)

/* Turns off the leak check of this process. A simulated node that is killed frees nothing. */
void test_allow_leaks(void);
