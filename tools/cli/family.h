/* family.h: keyspaces and column families by name, and how their parts are read and shown.
 *
 * Names match case-insensitively unless that is ambiguous. Definitions combine those of the server
 * with the user's assumptions. They live as long as the schema does (until family_forget()).
 */
#pragma once
#include "model/type/type.h"
#include "tools/cli/cli.h"

typedef struct family {
    const thrift_cf_def *def;
    bool super, counter;
    const type *key, *name, *subname, *value;
} family;

int family_find(cli *c, bytes name, family *ret, err_info *e);
/* Returns the value type of the named column. In a super column family, pass the subcolumn. */
const type *family_value_type(cli *c, const family *f, bytes column);
void family_forget(cli *c);
/* Gets the definition of the current keyspace. Returns ERR_INVALID if no keyspace is in use. */
int family_schema(cli *c, const thrift_ks_def **ret, err_info *e);

/* Prints a notice that Thrift omits CQL 3 tables when it describes keyspaces. */
void family_notice(cli *c);

/* Returns NULL if the keyspace has no such column family. */
const thrift_cf_def *family_find_def(const thrift_ks_def *ks, bytes name);
/* Reads all keyspaces and their column families, sorted by name. */
int keyspaces_read(cli *c, thrift_list_ks_def *ret, err_info *e);
/* Returns NULL if there is no such keyspace. */
const thrift_ks_def *keyspaces_find(const thrift_list_ks_def *all, bytes name);
int keyspaces_need(cli *c, bytes name, const thrift_ks_def **ret, err_info *e);
