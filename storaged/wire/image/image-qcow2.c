/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The qcow2 header and snapshot table (docs/interop/qcow2.txt of QEMU describes the format). Usually the first 4 KiB
 * contain everything; a backing file name further out needs one more read of at most 1023 bytes. All numbers are
 * big-endian and are checked against QEMU's own limits before use.
 */
#include "wire/image/image.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#define QCOW2_MAGIC 0x514649fbu /* "QFI\xfb" */
#define QCOW2_HEAD 4096
#define QCOW2_INCOMPAT_DIRTY (1u << 0)
#define QCOW2_INCOMPAT_CORRUPT (1u << 1)
#define QCOW2_INCOMPAT_DATA_FILE (1u << 2)
#define QCOW2_INCOMPAT_EXTENDED_L2 (1u << 4)
#define QCOW2_COPIED (UINT64_C(1) << 63) /* in a table's entry: nothing else refers to that cluster */
#define QCOW2_ZERO UINT64_C(1)
#define QCOW2_OFFSET_MASK UINT64_C(0x00fffffffffffe00) /* in an L2 entry; all other bits are flags or reserved */
#define QCOW2_ALL_SUBCLUSTERS UINT64_C(0xffffffff)     /* in an extended L2 entry: each has data, and none is zeroed */
#define QCOW2_INCOMPAT_KNOWN 0x1fu
#define QCOW2_EXT_BITMAPS 0x23852875u
#define QCOW2_EXT_DATA_FILE 0x44415441u
#define QCOW2_EXT_BACKING_FORMAT 0xe2792acau
#define QCOW2_EXTENSIONS_MAX 1024
#define QCOW2_L1_MAX (32u << 20)
#define QCOW2_REFTABLE_MAX (8u << 20)
#define QCOW2_EMPTY_BLOCKS_MAX 64
#define QCOW2_SNAP_HEAD 40
#define QCOW2_SNAP_EXTRA_MAX 1024u
#define QCOW2_SNAP_TABLE_MAX (1024ull * 65536)

static uint16_t be16(const uint8_t *p)
{
        return (uint16_t) (p[0] << 8 | p[1]);
}

static uint32_t be32(const uint8_t *p)
{
        return (uint32_t) be16(p) << 16 | be16(p + 2);
}

static uint64_t be64(const uint8_t *p)
{
        return (uint64_t) be32(p) << 32 | be32(p + 4);
}

/* The end of a table; 0: invalid, as it is beyond 2^63 or doesn't begin with a cluster. */
static uint64_t table_end(uint64_t offset, uint64_t n, uint64_t cluster)
{
        if (offset == 0 || offset % cluster || offset > (uint64_t) INT64_MAX - n)
                return 0;
        return offset + n;
}

static int check_tables(const uint8_t *h, uint32_t cluster_bits, ImageInfo *info)
{
        uint64_t cluster = 1ull << cluster_bits;
        uint64_t l1 = (uint64_t) be32(h + 36) * 8, reftable = (uint64_t) be32(h + 56) << cluster_bits;
        uint64_t end = 0, e;

        if (l1 > QCOW2_L1_MAX || reftable > QCOW2_REFTABLE_MAX || reftable == 0)
                return -EBADMSG;
        e = table_end(be64(h + 48), reftable, cluster);
        if (!e)
                return -EBADMSG;
        end = e;
        if (l1 > 0) {
                e = table_end(be64(h + 40), l1, cluster);
                if (!e)
                        return -EBADMSG;
                end = e > end ? e : end;
        }
        info->cluster_bytes = cluster;
        info->l1_offset = be64(h + 40);
        info->l1_bytes = l1;
        info->n_snapshots = be32(h + 60);
        info->snapshots_offset = be64(h + 64);
        if (info->n_snapshots > IMAGE_SNAPSHOTS_MAX)
                return -EBADMSG;
        if (info->n_snapshots > 0 && !table_end(info->snapshots_offset, 0, cluster))
                return -EBADMSG;
        info->metadata_end = end;
        return 0;
}

/* The beginning of the file, and the function that reads the rest. */
typedef struct Head {
        ImageReadFn read;
        void *userdata;
        uint8_t data[QCOW2_HEAD];
        size_t n;
} Head;

static int read_all(ImageReadFn read, void *userdata, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = read(userdata, buf, n, offset);

        if (k < 0)
                return (int) k;
        return (size_t) k == n ? 0 : -EBADMSG;
}

static int head_copy(const Head *h, void *buf, size_t n, uint64_t offset)
{
        if (offset <= h->n && n <= h->n - offset) {
                memcpy(buf, h->data + offset, n);
                return 0;
        }
        return read_all(h->read, h->userdata, buf, n, offset);
}

/* The header extensions. As in QEMU, they end where the backing file's name begins, or with the first cluster. */
static int read_extensions(const Head *h, uint64_t at, uint64_t end, ImageInfo *info)
{
        for (unsigned i = 0; at < end; i++) {
                uint8_t ext[8];
                uint32_t type, len;
                int r = head_copy(h, ext, sizeof(ext), at);

                if (r < 0)
                        return r;
                type = be32(ext);
                len = be32(ext + 4);
                at += sizeof(ext);
                if (type == 0)
                        return 0;
                if (i == QCOW2_EXTENSIONS_MAX || at > end || len > end - at)
                        return -EBADMSG;
                if (type == QCOW2_EXT_BITMAPS)
                        info->has_bitmaps = true;
                if (type == QCOW2_EXT_DATA_FILE)
                        info->has_data_file = true;
                if (type == QCOW2_EXT_DATA_FILE && len < sizeof(info->data_file)) {
                        info->data_file[len] = '\0';
                        r = head_copy(h, info->data_file, len, at);
                        if (r < 0)
                                return r;
                }
                if (type == QCOW2_EXT_BACKING_FORMAT) {
                        if (len >= sizeof(info->backing_format))
                                return -EBADMSG;
                        memset(info->backing_format, 0, sizeof(info->backing_format));
                        r = head_copy(h, info->backing_format, len, at);
                        if (r < 0)
                                return r;
                }
                at += ((uint64_t) len + 7) / 8 * 8;
        }
        return 0;
}

static int read_backing(const Head *h, ImageInfo *info)
{
        uint64_t offset = be64(h->data + 8);
        uint32_t len = be32(h->data + 16);
        int r;

        if (offset == 0 || len == 0)
                return 0;
        if (len >= sizeof(info->backing) || offset > (uint64_t) INT64_MAX - len)
                return -EBADMSG;
        r = head_copy(h, info->backing, len, offset);
        if (r < 0)
                return r;
        info->backing[len] = '\0';
        return strlen(info->backing) == len ? 0 : -EBADMSG;
}

int image_qcow2_read(ImageReadFn read, void *userdata, ImageInfo *ret)
{
        Head h = { .read = read, .userdata = userdata };
        ImageInfo info = { 0 };
        uint32_t version, cluster_bits, header_len = 72;
        uint64_t extensions_end;
        ssize_t n = read(userdata, h.data, sizeof(h.data), 0);
        int r;

        if (n < 0)
                return (int) n;
        h.n = (size_t) n;
        if (n < 72 || be32(h.data) != QCOW2_MAGIC)
                return -EBADMSG;
        version = be32(h.data + 4);
        cluster_bits = be32(h.data + 20);
        info.bytes = be64(h.data + 24);
        if ((version != 2 && version != 3) || cluster_bits < 9 || cluster_bits > 21 ||
            info.bytes > (uint64_t) INT64_MAX)
                return -EBADMSG;
        info.is_encrypted = be32(h.data + 32) != 0;
        if (version == 3) {
                uint64_t incompatible;

                if (n < 104)
                        return -EBADMSG;
                incompatible = be64(h.data + 72);
                header_len = be32(h.data + 100);
                if (incompatible & ~(uint64_t) QCOW2_INCOMPAT_KNOWN || header_len < 104 ||
                    header_len > 1u << cluster_bits)
                        return -EBADMSG;
                info.has_data_file = incompatible & QCOW2_INCOMPAT_DATA_FILE;
        }
        extensions_end = be64(h.data + 8) ? be64(h.data + 8) : 1ull << cluster_bits;
        if (extensions_end > 1ull << cluster_bits)
                return -EBADMSG; /* QEMU refuses a name outside of the first cluster */
        r = read_extensions(&h, header_len, extensions_end, &info);
        if (r == 0)
                r = check_tables(h.data, cluster_bits, &info);
        if (r == 0)
                r = read_backing(&h, &info);
        if (r < 0)
                return r;
        *ret = info;
        return 0;
}

/* Reads the entry at *offset and moves *offset to the next one. */
static int read_snapshot(ImageReadFn read, void *userdata, uint64_t *offset, ImageSnapshot *ret)
{
        uint8_t head[QCOW2_SNAP_HEAD], extra[16] = { 0 };
        uint32_t n_id, n_name, n_extra, cut;
        ssize_t n = read(userdata, head, sizeof(head), *offset);

        if (n != (ssize_t) sizeof(head))
                return n < 0 ? (int) n : -EBADMSG;
        n_id = be16(head + 12);
        n_name = be16(head + 14);
        n_extra = be32(head + 36);
        if (n_extra > QCOW2_SNAP_EXTRA_MAX || n_name == 0)
                return -EBADMSG;
        *ret = (ImageSnapshot) { .ctime = be32(head + 16),
                                 .vm_state_bytes = be32(head + 32),
                                 .l1_offset = be64(head),
                                 .l1_bytes = (uint64_t) be32(head + 8) * 8 };
        if (n_extra >= 8) { /* version 3: the 64-bit sizes of the VM state and of the disk */
                int r = read_all(read, userdata, extra, n_extra < sizeof(extra) ? 8 : sizeof(extra),
                                 *offset + QCOW2_SNAP_HEAD);

                if (r < 0)
                        return r;
                ret->vm_state_bytes = be64(extra);
                ret->bytes = be64(extra + 8);
        }
        if (n_id < sizeof(ret->id)) {
                n = read(userdata, ret->id, n_id, *offset + QCOW2_SNAP_HEAD + n_extra);
                if (n != (ssize_t) n_id)
                        return n < 0 ? (int) n : -EBADMSG;
        }
        cut = n_name < sizeof(ret->name) ? n_name : (uint32_t) sizeof(ret->name) - 1;
        n = read(userdata, ret->name, cut, *offset + QCOW2_SNAP_HEAD + n_extra + n_id);
        if (n != (ssize_t) cut)
                return n < 0 ? (int) n : -EBADMSG;
        ret->name[cut] = '\0';
        *offset += ((uint64_t) QCOW2_SNAP_HEAD + n_extra + n_id + n_name + 7) / 8 * 8;
        return 0;
}

int image_qcow2_snapshots(ImageReadFn read, void *userdata, ImageSnapshotFn fn, void *fn_userdata)
{
        ImageInfo info;
        uint64_t offset, limit;
        int r = image_qcow2_read(read, userdata, &info);

        if (r < 0)
                return r;
        offset = info.snapshots_offset;
        limit = offset + QCOW2_SNAP_TABLE_MAX;
        for (uint32_t i = 0; i < info.n_snapshots; i++) {
                ImageSnapshot s;

                if (offset > limit || offset > (uint64_t) INT64_MAX - QCOW2_SNAP_TABLE_MAX)
                        return -EBADMSG;
                r = read_snapshot(read, userdata, &offset, &s);
                if (r < 0)
                        return r;
                r = fn(fn_userdata, &s);
                if (r != 0)
                        return r;
        }
        return 0;
}

/* The offset just after the last byte of a range that is not zero; 0: there is none. */
static int find_last_set(ImageReadFn read, void *userdata, uint64_t begin, uint64_t n, uint64_t *ret)
{
        uint8_t part[IMAGE_COUNTS_READ];

        while (n > 0) {
                size_t k = n < sizeof(part) ? (size_t) n : sizeof(part);
                int r = read_all(read, userdata, part, k, begin + n - k);

                if (r < 0)
                        return r;
                for (; k > 0 && part[k - 1] == 0; k--)
                        n--;
                if (k > 0)
                        break;
        }
        *ret = n;
        return 0;
}

int image_qcow2_end(ImageReadFn read, void *userdata, uint64_t *ret)
{
        uint8_t header[104];
        uint64_t cluster, table, n_entries, used = 0;
        uint32_t order;
        ImageInfo info;
        int r = read_all(read, userdata, header, sizeof(header), 0);

        if (r < 0)
                return r;
        order = be32(header + 4) == 3 ? be32(header + 96) : 4; /* a reference count has 2^order bits */
        if (be32(header) != QCOW2_MAGIC || be32(header + 20) < 9 || be32(header + 20) > 21 || order > 6 ||
            check_tables(header, be32(header + 20), &info) < 0)
                return -EBADMSG;
        cluster = 1ull << be32(header + 20);
        table = be64(header + 48);
        n_entries = be32(header + 56) * cluster / 8;
        /* Each block is counted in itself or in a neighbour, so only a few at the end can be empty. */
        for (unsigned i = 0; used == 0; i++) {
                uint8_t entry[8];

                r = find_last_set(read, userdata, table, n_entries * 8, &used);
                if (r < 0 || used == 0 || i == QCOW2_EMPTY_BLOCKS_MAX)
                        return r ?: -EBADMSG;
                n_entries = (used - 1) / 8;
                r = read_all(read, userdata, entry, sizeof(entry), table + n_entries * 8);
                if (r == 0)
                        r = table_end(be64(entry), cluster, cluster)
                                    ? find_last_set(read, userdata, be64(entry), cluster, &used)
                                    : -EBADMSG;
                if (r < 0)
                        return r;
        }
        used = (((n_entries * cluster + used) * 8 - 1) >> order) + 1;
        if (used > INT64_MAX / cluster)
                return -EBADMSG;
        *ret = used * cluster;
        return 0;
}

/* Adds the number of counts in a block that are not 0. */
static int count_block(ImageReadFn read, void *userdata, uint64_t offset, uint64_t n_counts, uint64_t *sum)
{
        uint16_t counts[IMAGE_COUNTS_READ / 2];

        for (uint64_t at = 0; at < n_counts; at += IMAGE_COUNTS_READ / 2) {
                size_t n = (size_t) MIN(n_counts - at, IMAGE_COUNTS_READ / 2);
                int r = read_all(read, userdata, counts, n * 2, offset + at * 2);

                if (r < 0)
                        return r;
                for (size_t i = 0; i < n; i++)
                        *sum += counts[i] != 0;
        }
        return 0;
}

int image_qcow2_used(ImageReadFn read, void *userdata, uint64_t length, uint64_t *ret)
{
        uint64_t n_clusters, n_blocks, per_block, sum = 0;
        uint8_t h[104], entry[8];
        uint32_t bits;
        int r = read_all(read, userdata, h, sizeof(h), 0);

        if (r < 0)
                return r;
        bits = be32(h + 20);
        if (be32(h) != QCOW2_MAGIC || bits < 9 || bits > 21 || check_tables(h, bits, &(ImageInfo) { 0 }) < 0)
                return -EBADMSG;
        if (be32(h + 4) > 2 && be32(h + 96) != 4)
                return -EOPNOTSUPP;
        n_clusters = length >> bits;
        n_blocks = ((uint64_t) be32(h + 56) << bits) / 8;
        per_block = (UINT64_C(1) << bits) / 2;
        for (uint64_t i = 0; r == 0 && i < n_blocks && i * per_block < n_clusters; i++) {
                r = read_all(read, userdata, entry, sizeof(entry), be64(h + 48) + i * 8);
                if (r == 0 && be64(entry) != 0)
                        r = table_end(be64(entry), 2 * per_block, 2 * per_block)
                                    ? count_block(read, userdata, be64(entry),
                                                  MIN(per_block, n_clusters - i * per_block), &sum)
                                    : -EBADMSG;
        }
        if (r == 0)
                *ret = sum << bits;
        return r;
}

/* --- what differs between two states: they have the same data wherever their tables have the same entry */

typedef struct Comparison {
        ImageReadFn read;
        void *userdata;
        ImageRangeFn fn;
        void *fn_userdata;
        const char *names[2]; /* of the states that are still to be found */
        ImageSnapshot states[2];
        uint64_t cluster;
        size_t entry; /* the size of one in an L2 table */
} Comparison;

/* Of several with one name, QEMU takes the first. */
static int find_states(void *userdata, const ImageSnapshot *s)
{
        Comparison *c = userdata;

        for (size_t i = 0; i < 2; i++)
                if (c->names[i] && strcmp(c->names[i], s->name) == 0) {
                        c->states[i] = *s;
                        c->names[i] = NULL;
                }
        return 0;
}

/* *ret: the offset of the L2 table, or 0. */
static int find_table(const Comparison *c, const ImageSnapshot *state, uint64_t index, uint64_t *ret)
{
        uint8_t entry[8];
        int r = -EBADMSG;

        if (state->l1_bytes <= QCOW2_L1_MAX && index < state->l1_bytes / 8 &&
            table_end(state->l1_offset, state->l1_bytes, c->cluster))
                r = read_all(c->read, c->userdata, entry, sizeof(entry), state->l1_offset + index * 8);
        if (r < 0)
                return r;
        *ret = be64(entry) & ~QCOW2_COPIED;
        return *ret == 0 || table_end(*ret, c->cluster, c->cluster) ? 0 : -EBADMSG;
}

/* `offset`: of the first cluster that the tables describe. */
static int compare_tables(const Comparison *c, const uint64_t tables[static 2], uint64_t offset)
{
        uint8_t parts[2][QCOW2_HEAD] = { 0 };
        size_t n = (size_t) MIN(c->cluster, QCOW2_HEAD);

        for (uint64_t at = 0; at < c->cluster; at += n) {
                for (size_t i = 0; i < 2; i++) {
                        int r = tables[i] ? read_all(c->read, c->userdata, parts[i], n, tables[i] + at) : 0;

                        if (r < 0)
                                return r;
                }
                for (size_t i = 0; i < n; i += c->entry, offset += c->cluster)
                        if ((be64(parts[0] + i) ^ be64(parts[1] + i)) & ~QCOW2_COPIED ||
                            memcmp(parts[0] + i + 8, parts[1] + i + 8, c->entry - 8) != 0)
                                c->fn(c->fn_userdata, offset, offset + c->cluster);
        }
        return 0;
}

int image_qcow2_changes(ImageReadFn read, void *userdata, const char *from, const char *to, ImageRangeFn fn,
                        void *fn_userdata)
{
        Comparison c = { read, userdata, fn, fn_userdata, { from, to } };
        uint64_t common, span;
        uint8_t h[80];
        ImageInfo info;
        int r = read_all(read, userdata, h, sizeof(h), 0) ?: image_qcow2_read(read, userdata, &info);

        if (r != 0)
                return r;
        c.states[1] = (ImageSnapshot) { .bytes = info.bytes, .l1_offset = info.l1_offset, .l1_bytes = info.l1_bytes };
        r = image_qcow2_snapshots(read, userdata, find_states, &c);
        if (r < 0 || c.names[0] || c.names[1])
                return r ?: -ENOENT;
        if (info.has_data_file || be32(h + 20) < 9 || be32(h + 20) > 21)
                return -EOPNOTSUPP;
        c.cluster = UINT64_C(1) << be32(h + 20);
        c.entry = be32(h + 4) > 2 && (be64(h + 72) & QCOW2_INCOMPAT_EXTENDED_L2) ? 16 : 8;
        span = c.cluster / c.entry * c.cluster;
        common = MIN(c.states[0].bytes, c.states[1].bytes);
        for (uint64_t i = 0, tables[2] = { 0 }; r == 0 && i * span < common; i++) {
                r = find_table(&c, &c.states[0], i, &tables[0]) ?: find_table(&c, &c.states[1], i, &tables[1]);
                if (r == 0 && tables[0] != tables[1])
                        r = compare_tables(&c, tables, i * span);
        }
        fn(fn_userdata, common, UINT64_MAX);
        return r;
}

/* --- what a merge needs */

static int open_tables(Comparison *c)
{
        uint8_t h[80];
        ImageInfo info;
        int r = read_all(c->read, c->userdata, h, sizeof(h), 0) ?: image_qcow2_read(c->read, c->userdata, &info);

        if (r != 0 || be32(h + 20) < 9 || be32(h + 20) > 21)
                return r ?: -EBADMSG;
        c->states[0] = (ImageSnapshot) { .l1_offset = info.l1_offset, .l1_bytes = info.l1_bytes };
        c->cluster = UINT64_C(1) << be32(h + 20);
        c->entry = be32(h + 4) > 2 && (be64(h + 72) & QCOW2_INCOMPAT_EXTENDED_L2) ? 16 : 8;
        return 0;
}

/* Adds the clusters that have data in the first table, and can't be written in place in the second. */
static int count_lacking(const Comparison c[static 2], const uint64_t tables[static 2], uint64_t *sum)
{
        uint8_t parts[2][IMAGE_COUNTS_READ] = { 0 };
        size_t n = (size_t) MIN(c->cluster, sizeof(parts[0]));
        int r = 0;

        *sum += tables[1] == 0;
        for (uint64_t at = 0; r == 0 && at < c->cluster; at += n) {
                for (size_t i = 0; r == 0 && i < 2 && tables[i]; i++)
                        r = read_all(c[i].read, c[i].userdata, parts[i], n, tables[i] + at);
                for (size_t i = 0; i < n; i += c->entry)
                        *sum += (be64(parts[0] + i) & ~QCOW2_ZERO) && !(be64(parts[1] + i) & QCOW2_COPIED);
        }
        return r;
}

int image_qcow2_lacking(ImageReadFn read, void *from, void *to, uint64_t *ret)
{
        Comparison c[2] = { { read, from }, { read, to } };
        uint64_t sum = 0;
        int r = open_tables(&c[0]) ?: open_tables(&c[1]);

        if (r != 0 || c[0].cluster != c[1].cluster || c[0].entry != c[1].entry)
                return r ?: -EOPNOTSUPP;
        for (uint64_t i = 0; r == 0 && i < c[0].states->l1_bytes / 8; i++) {
                uint64_t tables[2] = { 0 };

                r = find_table(&c[0], c[0].states, i, &tables[0]);
                if (r == 0 && tables[0] && i < c[1].states->l1_bytes / 8)
                        r = find_table(&c[1], c[1].states, i, &tables[1]);
                if (r == 0 && tables[0])
                        r = count_lacking(c, tables, &sum);
        }
        if (r == 0) /* with their reference counts */
                *ret = sum * c->cluster + roundup(2 * sum, c->cluster);
        return r;
}

/* --- where the guest's data lies in the file */

/* Returns 1 if the image's clusters hold the guest's data as it is, and may be accessed without QEMU. */
static int has_plain_clusters(ImageReadFn read, void *userdata, bool is_write)
{
        uint8_t h[80];
        ImageInfo info;
        int r = read_all(read, userdata, h, sizeof(h), 0);

        if (r == 0)
                r = image_qcow2_read(read, userdata, &info);
        if (r != 0)
                return r;
        if (be32(h + 4) > 2 && (be64(h + 72) & (QCOW2_INCOMPAT_DIRTY | QCOW2_INCOMPAT_CORRUPT)))
                return 0;
        if (info.is_encrypted || info.has_data_file)
                return 0;
        return !is_write || (info.n_snapshots == 0 && !info.has_bitmaps);
}

/* Returns the file offset of the cluster that an L2 entry describes, or 0 if only QEMU can access that cluster. */
static uint64_t get_plain_cluster(const Comparison *c, const uint8_t *entry, bool is_write)
{
        const uint64_t file_offset = be64(entry) & QCOW2_OFFSET_MASK, flags = be64(entry) & ~QCOW2_OFFSET_MASK;

        if (flags != QCOW2_COPIED && (flags != 0 || is_write))
                return 0;
        if (c->entry == 16 && be64(entry + 8) != QCOW2_ALL_SUBCLUSTERS)
                return 0;
        return file_offset % c->cluster == 0 ? file_offset : 0;
}

int image_qcow2_locate(ImageReadFn read, void *userdata, uint64_t offset, uint64_t n, bool is_write, ImagePlace *ret)
{
        Comparison c = { read, userdata };
        uint8_t entries[QCOW2_HEAD];
        uint64_t per_table, index, skipped, table = 0, first, n_entries, n_adjacent = 1;
        int r = has_plain_clusters(read, userdata, is_write);

        *ret = (ImagePlace) { 0 };
        if (r <= 0 || n == 0)
                return MIN(r, 0);
        r = open_tables(&c);
        if (r < 0)
                return r;
        per_table = c.cluster / c.entry;
        index = offset / c.cluster % per_table;
        skipped = offset % c.cluster;
        r = find_table(&c, &c.states[0], offset / c.cluster / per_table, &table);
        if (r < 0 || table == 0)
                return r;
        n_entries = MIN(per_table - index, sizeof(entries) / c.entry);
        n = MIN(n, n_entries * c.cluster - skipped);
        n_entries = howmany(skipped + n, c.cluster);
        r = read_all(read, userdata, entries, (size_t) (n_entries * c.entry), table + index * c.entry);
        if (r < 0)
                return r;
        first = get_plain_cluster(&c, entries, is_write);
        if (first == 0)
                return 0;
        while (n_adjacent < n_entries &&
               get_plain_cluster(&c, entries + n_adjacent * c.entry, is_write) == first + n_adjacent * c.cluster)
                n_adjacent++;
        *ret = (ImagePlace) { first + skipped, MIN(n, n_adjacent * c.cluster - skipped) };
        return 0;
}
