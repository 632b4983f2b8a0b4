/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/blank.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "lvm/fencing/reservation.h"
#include "wire/json-literal.h"

#define ALIGNMENT 4096u
#define SAMPLE_SIZE (256u << 10)
#define HEAD_SIZE (4u << 20)
#define TAIL_SIZE (1u << 20)
#define N_INNER_SAMPLES 16u

/* A physical volume has its label in the second sector, and the header of its metadata area in the second page. */
#define LABEL_OFFSET 512u
#define LABEL_END 1024u
#define METADATA_OFFSET 4096u
#define METADATA_MAGIC_OFFSET (METADATA_OFFSET + 4)
#define METADATA_MAGIC " LVM2 x[5A%r0N*>"

typedef struct Reader {
        const char *device;
        int fd;
        uint64_t size;
        uint8_t *data; /* the last sample */
        size_t len;
} Reader;

static void reader_deinit(Reader *r)
{
        closep(&r->fd);
        free(r->data);
}

static int fail(const Reader *r, int code, struct storaged_error *err)
{
        return error_set(err, code, MSG(CANNOT_READ, "can't read %s: %s"), r->device, strerror(-code));
}

/* Bypasses the page cache, because another machine may have written to the LUN. */
static int reader_open(Reader *r, struct storaged_error *err)
{
        off_t size;

        r->data = aligned_alloc(ALIGNMENT, SAMPLE_SIZE);
        alloc_check(r->data);
        r->fd = open(r->device, O_RDONLY | O_DIRECT | O_CLOEXEC);
        if (r->fd < 0)
                return fail(r, -errno, err);
        size = lseek(r->fd, 0, SEEK_END);
        if (size < 0)
                return fail(r, -errno, err);
        r->size = (uint64_t) size;
        return 0;
}

static int read_sample(Reader *r, uint64_t offset, struct storaged_error *err)
{
        ssize_t n;

        r->len = r->size - offset < SAMPLE_SIZE ? (size_t) (r->size - offset) : SAMPLE_SIZE;
        n = pread(r->fd, r->data, r->len, (off_t) offset);
        if (n < 0)
                return fail(r, -errno, err);
        return (size_t) n == r->len ? 0 : fail(r, -EIO, err);
}

static bool is_zero(const uint8_t *data, size_t len)
{
        return len == 0 || (data[0] == 0 && memcmp(data, data + 1, len - 1) == 0);
}

/*
 * pvremove and wipefs erase only the label, so the metadata and the data of removed volumes stay. The LUN counts as
 * free for as long as nothing else has written to its start.
 */
static bool is_former_physical_volume(const Reader *r)
{
        return r->len == SAMPLE_SIZE && is_zero(r->data, LABEL_OFFSET) &&
               is_zero(r->data + LABEL_END, METADATA_OFFSET - LABEL_END) &&
               (is_zero(r->data + LABEL_OFFSET, LABEL_END - LABEL_OFFSET) ||
                memcmp(r->data + LABEL_OFFSET, "LABELONE", strlen("LABELONE")) == 0) &&
               memcmp(r->data + METADATA_MAGIC_OFFSET, METADATA_MAGIC, strlen(METADATA_MAGIC)) == 0;
}

/* Returns 1 and the offset of the first sample in the range that has data, or 0. */
static int search_range(Reader *r, uint64_t offset, uint64_t len, uint64_t *ret, struct storaged_error *err)
{
        for (uint64_t at = offset; at < offset + len && at < r->size; at += SAMPLE_SIZE) {
                TRY(read_sample(r, at, err));
                if (!is_zero(r->data, r->len)) {
                        *ret = at;
                        return 1;
                }
        }
        return 0;
}

/* Searches the device's start, evenly spaced samples, and its end. Returns like search_range(). */
static int search_data(Reader *r, uint64_t *ret, struct storaged_error *err)
{
        const uint64_t distance = r->size / (N_INNER_SAMPLES + 1) / ALIGNMENT * ALIGNMENT;

        if (TRY(search_range(r, 0, HEAD_SIZE, ret, err)) > 0)
                return 1;
        if (r->size <= HEAD_SIZE)
                return 0;
        for (unsigned i = 1; i <= N_INNER_SAMPLES; i++)
                if (TRY(search_range(r, i * distance, SAMPLE_SIZE, ret, err)) > 0)
                        return 1;
        return search_range(r, r->size - TAIL_SIZE, TAIL_SIZE, ret, err);
}

static int add_key(const char *device, json_object *answer, struct storaged_error *err)
{
        AUTO(reservation_deinit) Reservation state = { 0 };
        AUTO(freep) char *key = NULL;
        const int r = reservation_init(&state, device);

        if (r == -EOPNOTSUPP || r == -ENOTBLK) /* the device has no reservations */
                return 0;
        if (r < 0)
                return error_set(err, r, MSG(LUN_TEST_KEYS_UNKNOWN, "can't read its reservation keys on path %s: %s%s"),
                                 device, reservation_strerror(r), reservation_get_status(r));
        if (state.n_keys == 0)
                return 0;
        key = xasprintf("0x%016" PRIx64, state.keys[0]);
        JSON_SET(answer, J_STRING("key", key));
        return 0;
}

static int examine(Reader *r, json_object *answer, struct storaged_error *err)
{
        uint64_t offset = 0;

        TRY(read_sample(r, 0, err));
        if (is_former_physical_volume(r))
                return 0;
        if (TRY(search_data(r, &offset, err)) == 0)
                return add_key(r->device, answer, err);
        JSON_SET(answer, J_UINT("data-offset", offset));
        return 0;
}

int blank_examine(const char *device, json_object **ret, struct storaged_error *err)
{
        AUTO(reader_deinit) Reader r = { device, .fd = -EBADF };
        AUTO_JSON *answer = json_empty_object();

        TRY(reader_open(&r, err));
        TRY(examine(&r, answer, err));
        *ret = TAKE(answer);
        return 0;
}
