#include "cql/schema/ddl_index_class.h"

#include <strings.h>

#include "base/text.h"
#include "cql/statement/strict.h"
#include "model/index/index_options.h"
#include "model/index/named_analyzers.h"
#include "model/schema/options/option_values.h"

/* These options change the speed or the recall of another database's index, but not which rows
 * match. ScyllaDB's vector index has the first six, and SAI in DataStax Enterprise the others. */
static const char *const scylla_tuning[] = {"maximum_node_connections",
                                            "construction_beam_width",
                                            "search_beam_width",
                                            "quantization",
                                            "oversampling",
                                            "rescoring"};
static const char *const dse_tuning[] = {"source_model", "bkd_postings_skip",
                                         "bkd_postings_min_leaves", "enable_segment_compaction"};

static int refuse(const ddl_step *s, const char *why)
{
    return err_set(s->rq->err, ERR_INVALID, "%s", why);
}

/* ---- legacy indexes ---- */

/* ScyllaDB keeps an index in a materialized view, and takes the options of that view. They must be
 * valid here too. An index always has synchronous updates. */
static int co_fn read_view_properties(ddl_step *s, const ast_properties *given)
{
    arena *a = s->rq->arena;
    ast_property *idle = arena_array(a, ast_property, given->n);
    option *names = arena_array(a, option, given->n);
    uint32_t n = 0;
    if (given->n && strict_check(s->d->q, s->rq, ERR_SYNTAX, "the options of a legacy index") < 0)
        return ERR_SYNTAX;
    for (const ast_property *p = given->at; p < given->at + given->n; p++) {
        if (bytes_eq_str_nocase(p->name.name, "options"))
            return refuse(s, "Cannot specify options for a non-CUSTOM index. Add USING 'sai'");
        if (bytes_eq_str(p->name.name, "synchronous_updates") && p->value->kind == AST_BOOLEAN)
            continue;
        names[n] = (option){arena_str(a, p->name.name), ""};
        idle[n++] = *p;
    }
    if (!n)
        return 0;
    table_options unused = table_options_default;
    unsigned n_warnings = s->d->n_warnings;
    int r = table_properties(s, &(ast_properties){.at = idle, .n = n}, &unused, NULL);
    s->d->n_warnings = n_warnings; /* the new ones say what the options would do in a table */
    ddl_warn(s->d, "An index has no table options, so these have no effect: %s",
             option_names(a, (options){n, names}));
    return r;
}

/* ---- custom indexes ---- */

/* WITH OPTIONS = {...} */
static int read_options(ddl_step *s, const ast_properties *properties, options *ret)
{
    options given = {0};
    for (uint32_t i = 0; i < properties->n; i++) {
        const ast_property *p = &properties->at[i];
        const char *name = arena_str(s->rq->arena, p->name.name);
        if (strcasecmp(name, "options") != 0)
            return err_set(s->rq->err, ERR_SYNTAX, "Unknown property '%s'", name);
        int r = ddl_map_options(s, "options", p->value, &given);
        if (r < 0)
            return r;
    }
    if (options_get(given, "target") || options_get(given, "class_name"))
        return err_set(s->rq->err, ERR_INVALID, "Cannot specify %s as a CUSTOM option",
                       options_get(given, "target") ? "target" : "class_name");
    *ret = given;
    return 0;
}

/* Sets the options to store: the class, and all given ones but those that tune another database. */
static void choose_options(ddl_step *s, const char *class, options given, index_class *c)
{
    arena *a = s->rq->arena;
    const option named = {"class_name", class};
    const bool sai = index_options_are_sai((options){1, &named});
    option *kept = arena_array(a, option, given.n + 1), *idle = arena_array(a, option, given.n);
    unsigned n_kept = 0, n_idle = 0;
    for (const option *o = given.p; o < given.p + given.n; o++) {
        if (c->only_vectors ? text_is_among(o->name, scylla_tuning, ARRAY_LEN(scylla_tuning))
                            : sai && text_is_among(o->name, dse_tuning, ARRAY_LEN(dse_tuning)))
            idle[n_idle++] = *o;
        else
            kept[n_kept++] = *o;
    }
    kept[n_kept++] = named;
    c->options = (options){n_kept, kept};
    if (c->only_vectors)
        ddl_warn(s->d, "vector_index is created as a storage-attached index.");
    if (n_idle)
        ddl_warn(s->d, "The index options %s have no effect, and are not stored.",
                 option_names(a, (options){n_idle, idle}));
}

static int refuse_class(const ddl_step *s, const char *class)
{
    return err_set(s->rq->err, ERR_CONFIG, "Unable to find custom indexer class '%s'%s", class,
                   strstr(class, "SolrSecondaryIndex")
                       ? ": Ilion has no DSE Search and cannot answer solr_query. Leave this index "
                         "out, and create SAI or SASI indexes on the columns that you search"
                       : "");
}

/* Returns the name of an option or class of a custom index that Cassandra 5.0 lacks, or NULL. */
static const char *find_extension(const index_class *c, options given)
{
    const bool is_sai = index_options_are_sai(c->options);
    for (const option *o = given.p; is_sai && o < given.p + given.n; o++)
        if (!strcmp(o->name, INDEX_OPTION_ANALYZER) || !options_get(c->options, o->name))
            return o->name;
    return c->only_vectors ? "vector_index" : NULL;
}

int co_fn ddl_read_index_class(ddl_step *s, const ast_create_index *ast, index_class *ret)
{
    const char *class = ast->using_class.p ? arena_str(s->rq->arena, ast->using_class) : NULL;
    *ret = (index_class){.only_vectors = class && !strcasecmp(class, "vector_index")};
    if (ast->custom && !class)
        return refuse(s, "CUSTOM index requires specifiying the index class");
    if (!class || (!ast->custom && !strcasecmp(class, "legacy_local_table")))
        return read_view_properties(s, &ast->properties);
    if (ret->only_vectors || !strcasecmp(class, "StorageAttachedIndex"))
        class = "StorageAttachedIndex"; /* the only spelling that earlier releases know */
    if (!index_class_is_known(class))
        return refuse_class(s, class);
    options given;
    int r = read_options(s, &ast->properties, &given);
    if (r < 0)
        return r;
    choose_options(s, class, given, ret);
    return strict_check(s->d->q, s->rq, ERR_CONFIG, find_extension(ret, given));
}
