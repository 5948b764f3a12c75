/* Preloaded into a daemon: fdatasync waits while the file that HOLD_SYNCS names exists. Workers,
 * which sync the header of their first commit log segment themselves, do not wait. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd)
{
    char name[16] = "";
    prctl(PR_GET_NAME, name);
    int is_worker = strcmp(name, "iliond") == 0 || isdigit(name[strlen("ilion-")]);
    while (!is_worker && access(getenv("HOLD_SYNCS"), F_OK) == 0)
        usleep(5000);
    return (int)syscall(SYS_fdatasync, fd);
}
