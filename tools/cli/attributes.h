/* attributes.h: the attributes of keyspaces and column families in `create` and `update`.
 *
 * Attributes of versions before 2.0 are accepted: obsolete ones are ignored with a notice, [{a:1},
 * {b:2}] means {a:1, b:2}, and replication_factor selects SimpleStrategy.
 */
#pragma once
#include "tools/cli/cli.h"

typedef enum attribute_kind {
    ATTRIBUTE_TEXT,
    ATTRIBUTE_CLASS, /* of org.apache.cassandra.db.marshal */
    ATTRIBUTE_FLAG,
    ATTRIBUTE_INTEGER,
    ATTRIBUTE_PERIOD,    /* an integer; 0 means that it is not set */
    ATTRIBUTE_THRESHOLD, /* an integer above 0 */
    ATTRIBUTE_NUMBER,
    ATTRIBUTE_CHANCE, /* a number from 0 to 1 */
    ATTRIBUTE_OPTIONS,
    ATTRIBUTE_METADATA,
} attribute_kind;

typedef struct attribute {
    const char *name;
    attribute_kind kind;
    /* Offsets in thrift_cf_def of the field and its flag; has_at is 0 for strings, which have no
     * flag. */
    uint16_t at, has_at;
} attribute;

/* The attributes of column families, in the order in which `show schema` prints them. */
extern const attribute attributes[];
extern const size_t n_attributes;

/* These apply the statement's attributes to *def. Its other fields keep their values. */
int attributes_of_keyspace(cli *c, const statement *s, thrift_ks_def *def, err_info *e);
int attributes_of_family(cli *c, const statement *s, thrift_cf_def *def, err_info *e);
