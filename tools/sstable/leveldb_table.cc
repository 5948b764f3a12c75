#include "tools/sstable/leveldb_table.h"

#include <cstring>
#include <memory>

#include <leveldb/env.h>
#include <leveldb/iterator.h>
#include <leveldb/options.h>
#include <leveldb/table.h>

namespace
{

struct File : leveldb::RandomAccessFile {
    const leveldb_scan *scan = nullptr;

    leveldb::Status Read(uint64_t offset, size_t n, leveldb::Slice *result,
                         char *scratch) const override
    {
        *result = leveldb::Slice(scratch, n);
        return scan->read(scan->arg, offset, scratch, n) ? leveldb::Status::OK()
                                                         : leveldb::Status::IOError("read failed");
    }
};

leveldb::Status visit_all(const leveldb::Table &table, const leveldb_scan *scan)
{
    leveldb::ReadOptions options;
    options.verify_checksums = true;
    std::unique_ptr<leveldb::Iterator> it(table.NewIterator(options));
    /* The iterator skips a block that it cannot read; only its status shows that. */
    for (it->SeekToFirst(); it->Valid() && it->status().ok(); it->Next())
        if (!scan->visit(scan->arg, it->key().data(), it->key().size(), it->value().data(),
                         it->value().size()))
            break;
    return it->status();
}

} // namespace

char *leveldb_table_scan(const leveldb_scan *scan)
{
    File file;
    file.scan = scan;
    leveldb::Options options;
    options.paranoid_checks = true;
    leveldb::Table *table = nullptr;
    leveldb::Status status = leveldb::Table::Open(options, &file, scan->size, &table);
    if (status.ok())
        status = visit_all(*table, scan);
    delete table;
    return status.ok() ? nullptr : strdup(status.ToString().c_str());
}
