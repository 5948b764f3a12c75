/* runtime/uv/pool.c: the end of its threads. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "runtime/uv/pool.h"
#include "tests/unit/test_main.h"

enum { THREADS = 4 };

static pthread_key_t key;
static pthread_barrier_t all_running;
static atomic_int destroyed;

static void destroy_slowly(void *value)
{
    (void)value;
    usleep(50000);
    destroyed++;
}

static void set_thread_local(pool_job *j)
{
    pthread_setspecific(key, j);
    pthread_barrier_wait(&all_running);
}

/* A library such as OpenSSL frees a thread's state when the thread ends, and its own at exit. */
static void free_waits_for_thread_local_destructors(void **state)
{
    (void)state;
    pool_job jobs[THREADS];
    pthread_key_create(&key, destroy_slowly);
    pthread_barrier_init(&all_running, NULL, THREADS);
    pool *p = pool_new("test", THREADS, 0);
    for (unsigned i = 0; i < THREADS; i++) {
        jobs[i].run = set_thread_local;
        pool_submit(p, &jobs[i]);
    }
    pool_free(p);
    assert_int_equal(destroyed, THREADS);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(free_waits_for_thread_local_destructors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
