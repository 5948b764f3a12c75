/* commands_throughput.c: the throughput limits of streams and compactions, in several units. */
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

enum { MBIT_BYTES = 125000, MIB_BYTES = 1 << 20 };

static bool is_inter_dc(const nodetool_options *o)
{
    return command_has("getinterdcstreamthroughput setinterdcstreamthroughput", o->command);
}

static void put_precise_limit(buf *out, const nodetool_options *o, const json_t *netstats)
{
    bool dc = is_inter_dc(o);
    double rate = field_real(netstats, dc ? "inter_dc_stream_bytes_per_s" : "stream_bytes_per_s");
    char number[40];
    format_double(rate / (o->precise_mbit ? MBIT_BYTES : MIB_BYTES), number);
    /* With -d, Cassandra leaves out "inter-datacenter". */
    buf_printf(out, "Current %s%sstream throughput: ", o->entire_sstable ? "entire SSTable " : "",
               dc && !o->precise_mbit ? "inter-datacenter " : "");
    if (rate > 0)
        buf_printf(out, "%s %s\n", number, o->precise_mbit ? "Mb/s" : "MiB/s");
    else
        buf_str(out, "unlimited\n");
}

int run_get_stream_limit(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    int flags = !!o->precise_mbit + !!o->mib + !!o->entire_sstable;
    json_t *answer;
    if (flags > 1)
        return err_set(err, ERR_INVALID, "You cannot use more than one flag with this command");
    int r = session_get(s, API "netstats", &answer, err);
    if (r < 0)
        return r;
    if (flags)
        put_precise_limit(&s->out, o, answer);
    else
        (is_inter_dc(o) ? format_inter_dc_stream_throughput : format_stream_throughput)(&s->out,
                                                                                        answer);
    return 0;
}

int run_set_stream_limit(session *s, err_info *err)
{
    static const char *const params[2][2] = {{"mbit_per_s", "mib_per_s"},
                                             {"inter_dc_mbit_per_s", "inter_dc_mib_per_s"}};
    const nodetool_options *o = s->options;
    if (o->mib && o->entire_sstable)
        return err_set(err, ERR_INVALID, "You cannot use -e and -m at the same time");
    buf query = query_new(API "streams/limit");
    query_add(&query, params[is_inter_dc(o)][o->mib || o->entire_sstable], o->args[0]);
    return session_post(s, &query, err);
}

int run_get_compaction_limit(session *s, err_info *err)
{
    json_t *answer;
    char number[40];
    int r = session_get(s, API "compactionstats", &answer, err);
    if (r < 0)
        return r;
    format_double(field_real(answer, "throughput_bytes_per_s") / MIB_BYTES, number);
    if (s->options->precise_mib)
        buf_printf(&s->out, "Current compaction throughput: %s MiB/s\n", number);
    else
        format_compaction_throughput(&s->out, answer);
    return 0;
}
