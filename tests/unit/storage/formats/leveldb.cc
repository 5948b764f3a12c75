#include "tests/unit/storage/formats/leveldb.h"

#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include <leveldb/env.h>
#include <leveldb/filter_policy.h>
#include <leveldb/options.h>
#include <leveldb/table_builder.h>

namespace
{
class Memory : public leveldb::WritableFile
{
  public:
    std::string content;
    leveldb::Status Append(const leveldb::Slice &data) override
    {
        content.append(data.data(), data.size());
        return leveldb::Status::OK();
    }
    leveldb::Status Close() override
    {
        return leveldb::Status::OK();
    }
    leveldb::Status Flush() override
    {
        return leveldb::Status::OK();
    }
    leveldb::Status Sync() override
    {
        return leveldb::Status::OK();
    }
};

leveldb::Slice slice(leveldb_slice s)
{
    return leveldb::Slice(static_cast<const char *>(s.p), s.n);
}

char *copy(const std::string &s, size_t *ret_size)
{
    *ret_size = s.size();
    return static_cast<char *>(memcpy(malloc(s.size()), s.data(), s.size()));
}
} // namespace

char *leveldb_build(const leveldb_input *in, size_t *ret_size)
{
    leveldb::Options o;
    o.compression = in->snappy ? leveldb::kSnappyCompression : leveldb::kNoCompression;
    o.block_size = in->block_bytes;
    Memory file;
    leveldb::TableBuilder b(o, &file);
    for (size_t i = 0; i < in->n; i++) {
        if (i == in->flush_before)
            b.Flush();
        b.Add(slice(in->keys[i]), slice(in->values[i]));
    }
    b.Finish();
    return copy(file.content, ret_size);
}

char *leveldb_bloom(const leveldb_slice *keys, size_t n, int bits_per_key, size_t *ret_size)
{
    std::vector<leveldb::Slice> slices;
    for (size_t i = 0; i < n; i++)
        slices.push_back(slice(keys[i]));
    std::string filter;
    const leveldb::FilterPolicy *policy = leveldb::NewBloomFilterPolicy(bits_per_key);
    policy->CreateFilter(slices.data(), static_cast<int>(n), &filter);
    delete policy;
    return copy(filter, ret_size);
}
