/* Linked into every program that scripts/coverage builds. gcov writes a process's counts in exit().
 * This file also writes them in _exit() and before a test kills the process. */
#include <signal.h>
#include <unistd.h>

/* NOLINTBEGIN(bugprone-reserved-identifier): libgcov and the linker choose these names */
void __gcov_dump(void);
_Noreturn void __real__exit(int status);
_Noreturn void __wrap__exit(int status);

void __wrap__exit(int status)
{
    __gcov_dump();
    __real__exit(status);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* Not async-signal-safe. If it hangs, soft_kill.py sends SIGKILL. */
static void dump_and_die(int signo)
{
    (void)signo;
    __gcov_dump(); /* NOLINT(bugprone-signal-handler) */
    raise(SIGKILL);
}

__attribute__((constructor)) static void handle_soft_kill(void)
{
    signal(SIGRTMAX, dump_and_die);
}
