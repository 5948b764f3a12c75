/* Whatever the bytes, a keystore of Java's old format is read or refused with a reason. */
#include "base/must.h"
#include "runtime/tls/jks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    tls_store s;
    tls_store_init(&s);
    const char *wrong = jks_read(bytes_of(data, size), NULL, &s);
    must(wrong ? *wrong != 0 : sk_X509_num(s.trusted) <= sk_X509_num(s.all));
    tls_store_done(&s);
    return 0;
}
