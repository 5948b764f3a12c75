/* ilion-cdc saves its checkpoint on a file system whose calls a signal interrupts, such as NFS. The
 * program is linked with --wrap=fdatasync. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/test_main.h"
#include "tools/cdc/output.h"

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

/* SIGTERM arrives during each call, and interrupts it unless it is blocked. */
int __wrap_fdatasync(int fd);
int __wrap_fdatasync(int fd)
{
    (void)fd;
    interrupted = 0;
    raise(SIGTERM);
    errno = EINTR;
    return interrupted ? -1 : 0;
}

static void a_signal_waits_for_the_checkpoint(void **state)
{
    (void)state;
    char path[] = "/tmp/ilion-checkpoint-XXXXXX";
    static checkpoint at = {.position_ms = 1000}, loaded;
    static output o;
    err_info e = {0};
    close(mkstemp(path));
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    output_init(&o, path, &interrupted);
    assert_int_equal(o.sink.mark(&o.sink, &at, &e), 0);
    assert_int_equal(interrupted, SIGTERM);
    assert_int_equal(checkpoint_load(path, &loaded, &e), 0);
    assert_int_equal(loaded.position_ms, at.position_ms);
    output_done(&o);
    unlink(path);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_signal_waits_for_the_checkpoint)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
