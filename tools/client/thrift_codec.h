/* thrift_codec.h: encodes calls and decodes replies with Apache Thrift's C GLib library, so that
 * the shells read and write the wire format independently of the server's codec.
 *
 * The library's binary protocol works on a whole message in memory. The values are the plain
 * structs that the build generates from ilion.thrift (proto/thrift/thrift.h). The classes of
 * `thrift --gen c_glib` cannot replace them: they lose the binary keys of CqlMetadata and the
 * order of maps, and abort on a repeated field.
 *
 * Owner:  a decoded reply is allocated in the arena and does not refer to the message.
 * Thread: one.
 * Errors: ERR_PROTOCOL for a truncated or malformed message. Unknown fields are skipped.
 */
#pragma once
#include "proto/thrift/thrift.h"

/* Appends the message, without a frame length. args: thrift_<method>_args. */
void thrift_codec_write_call(buf *out, enum thrift_method method, int32_t seqid, const void *args);
/* Also fails if the message does not answer that call. */
int thrift_codec_read_reply(bytes message, enum thrift_method method, int32_t seqid, arena *a,
                            thrift_reply *ret, err_info *e);
