/* slow_disk.c: the back end of a loop device whose reads are delayed and counted. Needs root.
 *
 *     slow_disk IMAGE
 *
 * Mounts a FUSE file over IMAGE, serves IMAGE's own bytes, and exits when the file is unmounted and
 * closed. Any number of reads wait at the same time, as on a cloud disk. Writes are not delayed,
 * and syncs do nothing.
 *
 * Each line on standard input is a new delay in microseconds. Once no read is open, the program
 * answers "READS BYTES ROUNDS" for the time since its previous answer. ROUNDS is the length of the
 * longest chain of reads in which each began after the one before it had ended.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PAGE_BYTES = 4096, TRANSFER_BYTES = 1 << 20, OPEN_READS_MAX = 4096, SECOND_NS = 1000000000 };

typedef struct open_read {
    uint64_t unique, offset, round;
    uint32_t size;
    int64_t due_ns;
} open_read;

typedef struct read_counts {
    uint64_t reads, bytes;
    uint64_t rounds; /* the highest round of a read that has ended */
} read_counts;

typedef struct disk {
    int image, fuse;
    int control; /* -1 after the end of the input */
    uint64_t size;
    int64_t delay_ns;
    read_counts counts;
    open_read open[OPEN_READS_MAX]; /* a queue, in the order in which they are due */
    uint64_t begun, ended;
    _Alignas(uint64_t) uint8_t buffer[TRANSFER_BYTES + PAGE_BYTES];
} disk;

static void check(bool ok, const char *what)
{
    if (ok)
        return;
    perror(what);
    exit(1);
}

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * SECOND_NS + t.tv_nsec;
}

static void reply(const disk *d, uint64_t unique, int error, void *body, size_t n)
{
    struct fuse_out_header h = {.len = (uint32_t)(sizeof h + n), .error = -error, .unique = unique};
    const struct iovec v[] = {{&h, sizeof h}, {body, n}};
    check(writev(d->fuse, v, 2) >= 0 || errno == ENOENT, "slow_disk: reply");
}

/* Asynchronous direct I/O lets the loop device keep several reads open. */
static void reply_init(const disk *d, uint64_t unique)
{
    struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                .minor = FUSE_KERNEL_MINOR_VERSION,
                                .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                .max_background = OPEN_READS_MAX,
                                .congestion_threshold = OPEN_READS_MAX,
                                .max_write = TRANSFER_BYTES,
                                .max_pages = TRANSFER_BYTES / PAGE_BYTES};
    reply(d, unique, 0, &out, sizeof out);
}

static void reply_attributes(const disk *d, uint64_t unique)
{
    struct fuse_attr_out out = {
        .attr_valid = INT32_MAX,
        .attr = {.ino = FUSE_ROOT_ID, .size = d->size, .mode = S_IFREG | 0600, .nlink = 1}};
    reply(d, unique, 0, &out, sizeof out);
}

static void write_image(const disk *d, uint64_t unique, const struct fuse_write_in *in)
{
    struct fuse_write_out out = {.size = in->size};
    if (pwrite(d->image, in + 1, in->size, (off_t)in->offset) == in->size)
        reply(d, unique, 0, &out, sizeof out);
    else
        reply(d, unique, EIO, NULL, 0);
}

/* The loop device turns discards into holes, so the image takes only the space of live files. */
static void allocate(const disk *d, uint64_t unique, const struct fuse_fallocate_in *in)
{
    int r = fallocate(d->image, (int)in->mode, (off_t)in->offset, (off_t)in->length);
    reply(d, unique, r < 0 ? errno : 0, NULL, 0);
}

/* If the machine's own disk has to deliver the bytes, it does so during the delay. */
static void begin_read(disk *d, uint64_t unique, const struct fuse_read_in *in)
{
    check(d->begun - d->ended < OPEN_READS_MAX, "slow_disk: too many reads are open");
    d->open[d->begun++ % OPEN_READS_MAX] = (open_read){.unique = unique,
                                                       .offset = in->offset,
                                                       .round = d->counts.rounds + 1,
                                                       .size = in->size,
                                                       .due_ns = now_ns() + d->delay_ns};
    posix_fadvise(d->image, (off_t)in->offset, in->size, POSIX_FADV_WILLNEED);
}

static void end_read(disk *d)
{
    const open_read *r = &d->open[d->ended++ % OPEN_READS_MAX];
    ssize_t n = pread(d->image, d->buffer, r->size, (off_t)r->offset);
    check(n >= 0, "slow_disk: read the image");
    d->counts = (read_counts){d->counts.reads + 1, d->counts.bytes + r->size, r->round};
    reply(d, r->unique, 0, d->buffer, (size_t)n);
}

static void handle_request(disk *d)
{
    const struct fuse_in_header *h = (const void *)d->buffer;
    const void *body = h + 1;
    struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
    struct fuse_statfs_out space = {.st = {.bsize = PAGE_BYTES, .frsize = PAGE_BYTES}};
    switch (h->opcode) {
    case FUSE_INIT:
        reply_init(d, h->unique);
        break;
    case FUSE_GETATTR:
        reply_attributes(d, h->unique);
        break;
    case FUSE_OPEN:
        reply(d, h->unique, 0, &opened, sizeof opened);
        break;
    case FUSE_STATFS:
        reply(d, h->unique, 0, &space, sizeof space);
        break;
    case FUSE_READ:
        begin_read(d, h->unique, body);
        break;
    case FUSE_WRITE:
        write_image(d, h->unique, body);
        break;
    case FUSE_FALLOCATE:
        allocate(d, h->unique, body);
        break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
        break;
    default: /* for a sync, the kernel takes this as a success */
        reply(d, h->unique, ENOSYS, NULL, 0);
    }
}

/* Handles all requests that wait. Returns false once the file is unmounted and closed. */
static bool handle_requests(disk *d)
{
    while (read(d->fuse, d->buffer, sizeof d->buffer) > 0)
        handle_request(d);
    return errno == EAGAIN || errno == EINTR || errno == ENOENT;
}

/* Under a steady load some read is always open, so the caller must pause its load to get an answer.
 */
static void answer_control(disk *d)
{
    char line[32] = {0};
    if (read(d->control, line, sizeof line - 1) <= 0) {
        d->control = -1;
        return;
    }
    d->delay_ns = 1000 * strtoll(line, NULL, 10);
    printf("%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", d->counts.reads, d->counts.bytes,
           d->counts.rounds);
    fflush(stdout);
    d->counts = (read_counts){0};
}

/* Ends the reads that are due, and returns the time until the next one is. */
static struct timespec end_due_reads(disk *d)
{
    while (d->ended < d->begun) {
        int64_t left_ns = d->open[d->ended % OPEN_READS_MAX].due_ns - now_ns();
        if (left_ns > 0)
            return (struct timespec){left_ns / SECOND_NS, left_ns % SECOND_NS};
        end_read(d);
    }
    return (struct timespec){.tv_sec = INT32_MAX};
}

static void serve(disk *d)
{
    while (handle_requests(d)) {
        const struct timespec timeout = end_due_reads(d);
        struct pollfd fds[] = {{.fd = d->fuse, .events = POLLIN},
                               {.fd = d->ended == d->begun ? d->control : -1, .events = POLLIN}};
        if (ppoll(fds, 2, &timeout, NULL) > 0 && !fds[0].revents)
            answer_control(d);
    }
}

int main(int argc, char **argv)
{
    static disk d = {.control = STDIN_FILENO};
    char options[128];
    struct stat s;
    if (argc != 2) {
        fputs("usage: slow_disk IMAGE\n", stderr);
        return 2;
    }
    d.image = open(argv[1], O_RDWR);
    check(d.image >= 0 && fstat(d.image, &s) == 0, argv[1]);
    d.size = (uint64_t)s.st_size;
    d.fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK);
    check(d.fuse >= 0, "slow_disk: /dev/fuse");
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other", d.fuse,
             (unsigned)S_IFREG);
    check(mount("slow_disk", argv[1], "fuse", MS_NOSUID | MS_NODEV, options) == 0,
          "slow_disk: mount");
    prctl(PR_SET_TIMERSLACK, 1L);
    serve(&d);
    return 0;
}
