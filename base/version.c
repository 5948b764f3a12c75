#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void version_exit_if_asked(const char *program, int argc, char **argv)
{
    if (argc < 2 || strcmp(argv[1], "--version") != 0)
        return;
    printf("%s (Ilion) " ILION_VERSION "\n", program);
    exit(0);
}
