/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether a volume group has changed with a single read of each device: the header of the first metadata area
 * is next to the label.
 *
 * Each commit, on any node, writes the metadata to a new place in the area's ring buffer, and then that place and the
 * text's CRC to the header. The text contains a sequence number. So if the header is the same, the metadata is the
 * same, and there is no need to run LVM. If a device can't be read or an area is invalid, we ask LVM.
 *
 * A different commit has the same header only if the ring buffer has wrapped around to the same place, with a text of
 * the same length and CRC. That takes hundreds of commits between two reads of this node, and even then the probability
 * is 1 in 2^32.
 */
#include "common/mda.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#define ALIGNMENT 4096u
#define BEGIN_BYTES (2 * ALIGNMENT) /* the label, and the header of the area after it */
#define LABEL_SECTORS 4u
#define LABEL_ID "LABELONE"
#define LABEL_TYPE "LVM2 001"
#define LABEL_CONTENT 20u /* offset_xl: position of the PV header in the sector */
#define PV_UUID_BYTES 32u
#define AREAS_BEGIN (PV_UUID_BYTES + 8u) /* after the UUID and the device size */
#define AREA_BYTES 16u
#define HEADER_MAGIC "\040\114\126\115\062\040\170\133\065\101\045\162\060\116\052\076"
#define TEXT_BYTES_MAX (64u << 20)
#define CRC_INITIAL 0xf597a6cfu
#define CRC_POLYNOMIAL 0xedb88320u
#define HEADER_VERSION 1u
#define HEADER_LOCATIONS 40u /* checksum, magic, version, start, size */

static uint32_t le32(const unsigned char *p)
{
        uint32_t v;

        memcpy(&v, p, sizeof(v));
        return le32toh(v);
}

static uint64_t le64(const unsigned char *p)
{
        uint64_t v;

        memcpy(&v, p, sizeof(v));
        return le64toh(v);
}

/* Two lists of (offset, size) that each end with a zero: data areas, then metadata areas. */
static int parse_areas(const unsigned char *p, size_t n, MdaLabel *ret)
{
        size_t at = 0;

        while (at + AREA_BYTES <= n && le64(p + at) != 0)
                at += AREA_BYTES;
        for (at += AREA_BYTES; at + AREA_BYTES <= n; at += AREA_BYTES) {
                uint64_t offset = le64(p + at);

                if (offset == 0)
                        return 0;
                if (ret->n_areas == MDA_AREAS_MAX || offset % MDA_SECTOR != 0 || offset > INT64_MAX - ALIGNMENT)
                        return -EBADMSG;
                ret->offset[ret->n_areas++] = offset;
        }
        return -EBADMSG;
}

int mda_parse_label(const unsigned char *bytes, size_t n, MdaLabel *ret)
{
        for (size_t sector = 0; sector < LABEL_SECTORS && (sector + 1) * MDA_SECTOR <= n; sector++) {
                const unsigned char *p = bytes + sector * MDA_SECTOR;
                uint32_t content;

                if (memcmp(p, LABEL_ID, 8) != 0 || memcmp(p + 24, LABEL_TYPE, 8) != 0 || le64(p + 8) != sector)
                        continue;
                content = le32(p + LABEL_CONTENT);
                if (content < 32 || content > MDA_SECTOR - AREAS_BEGIN - 2 * AREA_BYTES)
                        return -EBADMSG;
                *ret = (MdaLabel) { 0 };
                memcpy(ret->pv_uuid, p + content, PV_UUID_BYTES);
                return parse_areas(p + content + AREAS_BEGIN, MDA_SECTOR - content - AREAS_BEGIN, ret);
        }
        return -EBADMSG;
}

int mda_parse_header(const unsigned char *bytes, size_t n, MdaLocation *ret)
{
        if (n < MDA_HEADER_BYTES || memcmp(bytes + 4, HEADER_MAGIC, 16) != 0 || le32(bytes + 20) != HEADER_VERSION)
                return -EBADMSG;
        *ret = (MdaLocation) { .area_start = le64(bytes + 24),
                               .area_size = le64(bytes + 32),
                               .offset = le64(bytes + HEADER_LOCATIONS),
                               .size = le64(bytes + HEADER_LOCATIONS + 8),
                               .checksum = le32(bytes + HEADER_LOCATIONS + 16),
                               .flags = le32(bytes + HEADER_LOCATIONS + 20) };
        return 0;
}

/* Reads the aligned blocks that contain the bytes at `offset`; *ret points to these in `buf`. */
static int read_at(int fd, unsigned char *buf, size_t bytes, uint64_t offset, const unsigned char **ret)
{
        uint64_t begin = offset / ALIGNMENT * ALIGNMENT;
        ssize_t n;

        do
                n = pread(fd, buf, bytes, (off_t) begin);
        while (n < 0 && errno == EINTR);
        if (n < 0)
                return -errno;
        if ((size_t) n < bytes)
                return -EIO;
        *ret = buf + (offset - begin);
        return 0;
}

int mda_read(const char *device, MdaState *ret)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
        AUTO(freep) void *begin = NULL, *buf = NULL;
        MdaState state = { 0 };
        const unsigned char *p;
        int r;

        if (fd < 0)
                return -errno;
        if (posix_memalign(&begin, ALIGNMENT, BEGIN_BYTES) != 0 || posix_memalign(&buf, ALIGNMENT, ALIGNMENT) != 0)
                return -ENOMEM;
        r = read_at(fd, begin, BEGIN_BYTES, 0, &p);
        if (r >= 0)
                r = mda_parse_label(p, ALIGNMENT, &state.label);
        for (size_t i = 0; r >= 0 && i < state.label.n_areas; i++) {
                if (state.label.offset[i] <= BEGIN_BYTES - MDA_HEADER_BYTES)
                        p = (unsigned char *) begin + state.label.offset[i];
                else
                        r = read_at(fd, buf, ALIGNMENT, state.label.offset[i], &p);
                if (r >= 0)
                        r = mda_parse_header(p, MDA_HEADER_BYTES, &state.locations[i]);
        }
        if (r < 0)
                return r;
        *ret = state;
        return 0;
}

bool mda_state_equal(const MdaState *a, const MdaState *b)
{
        if (memcmp(a->label.pv_uuid, b->label.pv_uuid, PV_UUID_BYTES) != 0 || a->label.n_areas != b->label.n_areas)
                return false;
        for (size_t i = 0; i < a->label.n_areas; i++)
                if (a->label.offset[i] != b->label.offset[i] || a->locations[i].offset != b->locations[i].offset ||
                    a->locations[i].size != b->locations[i].size ||
                    a->locations[i].checksum != b->locations[i].checksum ||
                    a->locations[i].flags != b->locations[i].flags)
                        return false;
        return true;
}

/* --- the text */

static uint64_t sum_values(const char *text, const char *key)
{
        uint64_t sum = 0;

        while ((text = strstr(text, key))) {
                text += strlen(key);
                sum += (uint32_t) strtoul(text, NULL, 10);
        }
        return sum;
}

uint64_t mda_count_free(const char *text)
{
        uint64_t all = sum_values(text, "\npe_count = "), used = sum_values(text, "\nextent_count = ");

        return all - MIN(all, used);
}

/* The text is not indented. Each logical volume has a creation time, too, but the metadata's own comes last. */
MdaSummary mda_summarize(const char *text)
{
        static const char seqno[] = "\nseqno = ", time[] = "\ncreation_time = ", pv[] = "\npe_start = ";
        const char *first = strstr(text, seqno);
        MdaSummary s = { .seqno = first ? strtoull(first + strlen(seqno), NULL, 10) : 0 };

        for (const char *at = text; (at = strstr(at, time)); at++)
                s.time = strtoull(at + strlen(time), NULL, 10);
        for (const char *at = text; (at = strstr(at, pv)); at++)
                s.n_pvs++;
        return s;
}

/* LVM's checksum is a CRC-32 with an initial value of its own. It covers the NUL after the text. */
bool mda_text_is_intact(const char *text, const MdaLocation *at)
{
        const size_t size = strlen(text) + 1;
        uint32_t table[256], crc = CRC_INITIAL;

        for (uint32_t i = 0; i < 256; i++) {
                table[i] = i;
                for (int bit = 0; bit < 8; bit++)
                        table[i] = table[i] >> 1 ^ (table[i] & 1 ? CRC_POLYNOMIAL : 0);
        }
        for (size_t i = 0; i < size; i++)
                crc = crc >> 8 ^ table[(crc ^ (unsigned char) text[i]) & 0xff];
        return size == at->size && crc == at->checksum;
}

static int read_part(int fd, char *to, size_t n, uint64_t offset)
{
        size_t bytes = roundup(offset % ALIGNMENT + n, ALIGNMENT);
        AUTO(freep) void *buf = aligned_alloc(ALIGNMENT, bytes);
        const unsigned char *p = NULL;
        int r = buf ? read_at(fd, buf, bytes, offset, &p) : -ENOMEM;

        if (p)
                memcpy(to, p, n);
        return r;
}

/* The area is a ring after its header. */
static int read_text(int fd, const MdaLocation *at, char **ret)
{
        AUTO(freep) char *text = NULL;
        size_t first;
        int r;

        if (at->flags & MDA_IGNORED || at->size == 0 || at->size > TEXT_BYTES_MAX || at->offset >= at->area_size)
                return -EBADMSG;
        text = calloc(at->size + 1, 1);
        if (!text)
                return -ENOMEM;
        first = MIN(at->size, at->area_size - at->offset);
        r = read_part(fd, text, first, at->area_start + at->offset);
        if (r == 0 && first < at->size)
                r = read_part(fd, text + first, at->size - first, at->area_start + MDA_HEADER_BYTES);
        if (r == 0)
                *ret = TAKE(text);
        return r;
}

int mda_read_text(const char *device, const MdaState *state, char **ret)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
        const size_t area = state->label.n_areas > 1 && (state->locations[0].flags & MDA_IGNORED);

        return fd < 0 ? -errno : read_text(fd, &state->locations[area], ret);
}

int mda_read_free(const char *device, uint64_t *ret)
{
        AUTO(freep) char *text = NULL;
        MdaState state = { 0 };
        int r = mda_read(device, &state);

        if (r == 0)
                r = mda_read_text(device, &state, &text);
        if (text)
                *ret = mda_count_free(text);
        return r;
}
