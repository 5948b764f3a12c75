/* mapping.c: see mapping.h. */
#include "runtime/uv/mapping.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "base/must.h"

static _Thread_local mapping *volatile storing;
static struct sigaction earlier_action;

/* Replaces the mapping with anonymous memory, so that the interrupted store can finish. */
static bool detach_file(mapping *m)
{
    m->failed = true;
    return mmap(m->p, m->size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1,
                0) != MAP_FAILED;
}

/* Any other SIGBUS has the effect that it would have without this handler. */
static void on_bus_error(int signo, siginfo_t *info, void *context)
{
    (void)context;
    mapping *m = storing;
    if (m && (uintptr_t)info->si_addr - (uintptr_t)m->p < m->size && detach_file(m))
        return;
    sigaction(signo, &earlier_action, NULL);
    raise(signo);
}

/* Installs the handler, and unblocks the signal for this thread. */
static void catch_bus_errors(void)
{
    struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO}, found;
    must(sigaction(SIGBUS, &action, &found) == 0);
    if (found.sa_sigaction != on_bus_error)
        earlier_action = found;
    sigset_t bus;
    sigemptyset(&bus);
    sigaddset(&bus, SIGBUS);
    pthread_sigmask(SIG_UNBLOCK, &bus, NULL);
}

bool mapping_init(mapping *m, int fd, size_t size)
{
    char *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (p == MAP_FAILED)
        return false;
    catch_bus_errors();
    *m = (mapping){.p = p, .size = size};
    return true;
}

void mapping_done(mapping *m)
{
    if (m->p)
        munmap(m->p, m->size);
}

bool mapping_store(mapping *m, size_t offset, const void *p, size_t n)
{
    must(offset + n <= m->size);
    storing = m;
    atomic_signal_fence(memory_order_seq_cst);
    memcpy(m->p + offset, p, n);
    atomic_signal_fence(memory_order_seq_cst);
    storing = NULL;
    return !m->failed;
}
