"""A pytest plugin for scripts/coverage: a process that a test kills writes its counts first (keep_counts.c)."""
import os
import select
import signal

DUMP_S = 10
real_kill = os.kill


def is_instrumented(pid):
    try:
        return os.readlink(f'/proc/{pid}/exe').startswith(os.environ['ILION_COVERAGE_DIR'] + '/')
    except OSError:
        return False


def kill(pid, signo):
    if signo != signal.SIGKILL or not is_instrumented(pid):
        return real_kill(pid, signo)
    process = os.pidfd_open(pid)
    try:
        signal.pidfd_send_signal(process, signal.SIGRTMAX)
        signal.pidfd_send_signal(process, signal.SIGCONT)  # the test may have paused it
        if not select.select([process], [], [], DUMP_S)[0]:
            signal.pidfd_send_signal(process, signal.SIGKILL)
    except ProcessLookupError:
        pass  # it has ended
    finally:
        os.close(process)


os.kill = kill  # subprocess calls it too
