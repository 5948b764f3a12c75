#include "tools/loader/create.h"

#include <stdio.h>

static const char *const object_names[] = {
    [CASSANDRA_KEYSPACE] = "keyspace", [CASSANDRA_TYPE] = "type", [CASSANDRA_TABLE] = "table",
    [CASSANDRA_INDEX] = "index",       [CASSANDRA_VIEW] = "view", [CASSANDRA_OTHER] = "object"};

static bool exists(const schema *s, const cassandra_definition *d)
{
    const keyspace *ks = s ? schema_keyspace(s, d->keyspace) : NULL;
    if (!ks || d->object == CASSANDRA_KEYSPACE)
        return ks;
    if (d->object == CASSANDRA_TYPE)
        return keyspace_type(ks, d->name);
    if (d->object != CASSANDRA_INDEX)
        return d->object != CASSANDRA_OTHER && schema_table(s, d->keyspace, d->name);
    return table_index(schema_table(s, d->keyspace, d->table), d->name);
}

static int run(cluster *c, const char *statement, client_result *ret, err_info *err)
{
    *ret = (client_result){0};
    return client_query(&c->client, bytes_str(statement),
                        &(client_params){.cl = CL_ONE, .serial_cl = CL_SERIAL}, ret, err);
}

static bytes optional(const char *text)
{
    return text ? bytes_str(text) : BYTES_NULL;
}

static thrift_cf_def family_definition(const cassandra_definition *d, arena *a)
{
    const cassandra_family *f = d->family;
    thrift_cf_def def = {
        .keyspace = bytes_str(d->keyspace),
        .name = bytes_str(d->name),
        .column_type = bytes_str(f->subcomparator ? "Super" : "Standard"),
        .comparator_type = optional(f->comparator),
        .subcomparator_type = optional(f->subcomparator),
        .default_validation_class = optional(f->default_validator),
        .key_validation_class = optional(f->key_validator),
        .column_metadata = {f->n_columns, arena_array(a, thrift_column_def, f->n_columns + 1)},
        .has_column_metadata = true};
    for (unsigned i = 0; i < f->n_columns; i++)
        def.column_metadata.v[i] =
            (thrift_column_def){.name = f->columns[i].name,
                                .validation_class = bytes_str(f->columns[i].validator),
                                .index_type = THRIFT_INDEX_TYPE_KEYS,
                                .has_index_type = f->columns[i].index_name,
                                .index_name = optional(f->columns[i].index_name)};
    return def;
}

static int add_family(cluster *c, const cassandra_definition *d, arena *a, err_info *err)
{
    buf call = {0};
    bytes response;
    thrift_encode_call(&call, THRIFT_METHOD_SYSTEM_ADD_COLUMN_FAMILY, 0,
                       &(thrift_system_add_column_family_args){family_definition(d, a)});
    int r = cluster_request(c, OP_LOAD_FAMILY, buf_view(&call), &response, err);
    buf_done(&call);
    return r;
}

/* For a source whose replication names data centers that this cluster does not have. */
static int replicate_here(cluster *c, const cassandra_definition *d, arena *a, err_info *err)
{
    const err_info why = *err;
    client_result result;
    if (strchr(d->name, '"'))
        return why.code;
    int r = run(c, "SELECT peer FROM system.peers", &result, err);
    if (r < 0)
        return r;
    size_t factor = result.rows.n_rows < 2 ? result.rows.n_rows + 1 : 3;
    r = run(c,
            arena_printf(a,
                         "CREATE KEYSPACE \"%s\" WITH replication = {'class': "
                         "'NetworkTopologyStrategy', 'replication_factor': %zu}",
                         d->name, factor),
            &result, err);
    if (r == 0)
        printf("Note: keyspace %s has replication factor %zu in each data center, because the "
               "source's replication does not fit this cluster (%s)\n",
               d->name, factor, why.text);
    return r;
}

static int create(cluster *c, const cassandra_definition *d, arena *a, err_info *err)
{
    client_result result;
    int r = d->family ? add_family(c, d, a, err) : 0;
    for (unsigned i = 0; i < d->n_statements && r == 0; i++)
        r = run(c, d->statements[i], &result, err);
    if (r == ERR_CONFIG && d->object == CASSANDRA_KEYSPACE)
        r = replicate_here(c, d, a, err);
    return r == ERR_EXISTS ? 0 : r; /* another loader was faster */
}

static const char *describe(const cassandra_definition *d, arena *a)
{
    if (d->object == CASSANDRA_KEYSPACE)
        return arena_printf(a, "keyspace %s", d->name);
    return arena_printf(a, "%s %s.%s", object_names[d->object], d->keyspace, d->name);
}

void print_unsupported(const cassandra_definition *d, arena *a)
{
    printf("Not supported: %s: %s\n", describe(d, a), d->unsupported);
}

static void add_extras(cluster *c, const cassandra_definition *d, const char *what)
{
    client_result result;
    err_info why;
    for (const cassandra_extra *x = d->extras; x < d->extras + d->n_extras; x++)
        if (run(c, x->statement, &result, &why) < 0)
            printf("Note: %s: %s: %s\n", what, x->if_refused, why.text);
}

/* False: it has failed. */
static bool define(const loader_options *o, cluster *c, const cassandra_definition *d, arena *a)
{
    err_info why = {0};
    const char *what = describe(d, a);
    if (d->unsupported) {
        print_unsupported(d, a);
        return true; /* if it has files, these fail */
    }
    for (unsigned i = 0; o->verbose && i < d->n_statements; i++)
        puts(d->statements[i]);
    for (unsigned i = 0; o->verbose && i < d->n_extras; i++)
        puts(d->extras[i].statement);
    if (!o->dry_run && create(c, d, a, &why) < 0) {
        fprintf(stderr, "sstableloader: cannot create %s: %s\n", what, why.text);
        return false;
    }
    printf("%s %s\n", o->dry_run ? "Would create" : "Created", what);
    if (d->note)
        printf("Note: %s: %s\n", what, d->note);
    if (!o->dry_run)
        add_extras(c, d, what);
    return true;
}

int create_schema(const loader_options *o, cluster *c, const cassandra_schema *definitions,
                  arena *a, err_info *err)
{
    int failed = 0;
    for (const cassandra_definition *d = definitions->p; d < definitions->p + definitions->n; d++) {
        const schema *s = NULL;
        int r = c ? cluster_schema(c, d->keyspace, &s, err) : 0;
        if (r == 0 && c)
            r = cluster_connect(c, err);
        if (r < 0)
            return r;
        if (!exists(s, d))
            failed += !define(o, c, d, a);
    }
    if (c)
        cluster_forget_schema(c);
    return failed;
}
