/* report.h: formats errors as Cassandra's cqlsh prints them.
 *
 * Native protocol: the Python driver's text ("SyntaxException: line 1:0 ..."). Thrift: the text of
 * the cqlsh of Cassandra 2.0 ("Bad Request: ...").
 *
 * Thread: any; pure.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

/* An ERROR response of the native protocol with this code. */
void report_native(buf *out, uint16_t code, const err_info *e);
void report_thrift(buf *out, const err_info *e);
/* A connection that could not be made, and one that broke. */
void report_connect(buf *out, const char *host, int port, const err_info *e);
void report_lost(buf *out, const char *host, int port, const err_info *e);
