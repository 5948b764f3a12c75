/* Preloaded into the programs of the self-contained archive. The system's nsswitch.conf may name
 * modules that were built for another C library, so lookups use only those built into ours. */
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void)
{
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("services", "files");
}
