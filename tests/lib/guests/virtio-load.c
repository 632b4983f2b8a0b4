/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Plays a guest's virtio-blk driver from outside QEMU, so that it runs at native speed without KVM. virtioguest.py sets
 * the device up. Requests go through the guest's shared memory, and notifications through QEMU's qtest socket.
 *
 *      virtio-load MEMORY_FD QTEST_FD read|verify|write|series|flush BYTES DEPTH SECONDS < OFFSETS
 *      virtio-load MEMORY_FD QTEST_FD replay BYTES DEPTH 0 < REQUESTS
 *
 * It cycles through the offsets for SECONDS, or passes them once if that is 0. Then it prints the number of requests
 * and their time. A write begins with the complement of its offset, which `verify` checks. `series` follows the last
 * write with a flush, whose time is included. `flush` follows each write with a flush.
 *
 * `replay` sends each Request once. A write has at most BYTES. A request waits for all earlier ones if its type differs
 * from theirs.
 */
#include <err.h>
#include <inttypes.h>
#include <linux/virtio_blk.h>
#include <linux/virtio_ring.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>

#define MIB (1u << 20)
#define RING_AT (1 * MIB)
#define SLOTS_AT (2 * MIB)
#define DATA_AT (4 * MIB)
#define MEMORY_SIZE (16 * MIB)
#define RING_SIZE 1024
#define OFFSETS_MAX 65536

/* A request in flight. Slot i uses the three descriptors from 3 * i on. */
typedef struct Slot {
        struct virtio_blk_outhdr header;
        uint8_t status;
} Slot;

typedef struct Request {
        uint64_t type; /* VIRTIO_BLK_T_IN, _OUT, _FLUSH or _DISCARD */
        uint64_t offset, bytes;
} Request;

static char *memory;
static Slot *slots;
static struct vring ring;
static unsigned bytes;

static double now(void)
{
        struct timespec t;

        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (double) t.tv_sec + (double) t.tv_nsec / 1e9;
}

static uint64_t *get_stamp(size_t slot)
{
        return (void *) (memory + DATA_AT + slot * bytes);
}

static void submit_request(unsigned slot, const Request *request)
{
        const unsigned type = (unsigned) request->type;
        const uint64_t offset = request->offset;
        unsigned length = (unsigned) request->bytes;
        const uint64_t header_at = SLOTS_AT + slot * sizeof(Slot), header_size = sizeof(slots->header);
        const uint16_t head = (uint16_t) (3 * slot), data = head + 1, status = head + 2;
        const uint16_t direction = type == VIRTIO_BLK_T_IN ? VRING_DESC_F_WRITE : 0;

        slots[slot] = (Slot) { { .type = type, .sector = offset / 512 }, VIRTIO_BLK_S_IOERR };
        *get_stamp(slot) = type == VIRTIO_BLK_T_OUT ? ~offset : 0;
        if (type == VIRTIO_BLK_T_DISCARD) {
                const struct virtio_blk_discard_write_zeroes range = { .sector = offset / 512,
                                                                       .num_sectors = length / 512 };

                length = sizeof(range);
                memcpy(get_stamp(slot), &range, length);
        }
        ring.desc[head] = (struct vring_desc) { header_at, header_size, VRING_DESC_F_NEXT,
                                                type == VIRTIO_BLK_T_FLUSH ? status : data };
        ring.desc[data] = (struct vring_desc) { DATA_AT + slot * bytes, length, VRING_DESC_F_NEXT | direction, status };
        ring.desc[status] = (struct vring_desc) { header_at + header_size, 1, VRING_DESC_F_WRITE, 0 };
        ring.avail->ring[ring.avail->idx % RING_SIZE] = head;
        __atomic_add_fetch(&ring.avail->idx, 1, __ATOMIC_SEQ_CST);
}

static void submit(unsigned slot, unsigned type, uint64_t offset)
{
        submit_request(slot, &(Request) { type, offset, bytes });
}

static void notify(int qtest)
{
        static const char command[] = "outw 0xc010 0\n";
        char answers[4096];

        if (send(qtest, command, strlen(command), 0) < 0)
                err(1, "can't notify QEMU");
        (void) recv(qtest, answers, sizeof(answers), MSG_DONTWAIT);
}

static bool has_completed(uint16_t position)
{
        return __atomic_load_n(&ring.used->idx, __ATOMIC_ACQUIRE) != position;
}

/* Waits for the completion at this position of the ring, and returns its slot. */
static unsigned wait_for(int qtest, uint16_t position, bool verifies)
{
        unsigned slot;

        if (!has_completed(position))
                notify(qtest);
        while (!has_completed(position))
                (void) nanosleep(&(struct timespec) { .tv_nsec = 20000 }, NULL);
        slot = ring.used->ring[position % RING_SIZE].id / 3;
        if (slots[slot].status != VIRTIO_BLK_S_OK)
                errx(1, "I/O error at sector %llu", slots[slot].header.sector);
        if (verifies && *get_stamp(slot) != ~(slots[slot].header.sector * 512))
                errx(1, "wrong data at sector %llu", slots[slot].header.sector);
        return slot;
}

static void run(int qtest, const char *mode, unsigned depth, double seconds)
{
        static uint64_t offsets[OFFSETS_MAX];
        const bool verifies = strcmp(mode, "verify") == 0, flushes = strcmp(mode, "flush") == 0;
        const bool is_series = strcmp(mode, "series") == 0;
        const unsigned type = flushes || is_series || strcmp(mode, "write") == 0 ? VIRTIO_BLK_T_OUT : VIRTIO_BLK_T_IN;
        const size_t n_offsets = fread(offsets, sizeof(*offsets), OFFSETS_MAX, stdin);
        const double begun = now();
        uint16_t position = ring.used->idx;
        unsigned n = 0;

        if (n_offsets == 0)
                errx(1, "no offsets were given");
        for (; n < depth && n < n_offsets; n++)
                submit(n, type, offsets[n]);
        while (position != ring.avail->idx) {
                unsigned slot = wait_for(qtest, position++, verifies);

                if (flushes && slots[slot].header.type == VIRTIO_BLK_T_OUT)
                        submit(slot, VIRTIO_BLK_T_FLUSH, 0);
                else if (seconds > 0 ? now() - begun < seconds : n < n_offsets)
                        submit(slot, type, offsets[n++ % n_offsets]);
        }
        if (is_series) {
                submit(0, VIRTIO_BLK_T_FLUSH, 0);
                (void) wait_for(qtest, position, false);
        }
        printf("%u %f\n", n, now() - begun);
}

static void replay(int qtest, unsigned depth)
{
        static Request requests[OFFSETS_MAX];
        const size_t n = fread(requests, sizeof(*requests), OFFSETS_MAX, stdin);
        const double begun = now();
        uint16_t position = ring.used->idx;

        if (n == 0 || getchar() != EOF)
                errx(1, "give between 1 and %d requests", OFFSETS_MAX);
        for (size_t i = 0; i < n;) {
                const uint64_t type = requests[i].type;

                for (unsigned slot = 0; slot < depth && i < n && requests[i].type == type; slot++)
                        submit_request(slot, &requests[i++]);
                while (position != ring.avail->idx) {
                        const unsigned slot = wait_for(qtest, position++, false);

                        if (i < n && requests[i].type == type)
                                submit_request(slot, &requests[i++]);
                }
        }
        printf("%zu %f\n", n, now() - begun);
}

int main(int argc, char **argv)
{
        if (argc != 7)
                errx(2, "usage: virtio-load MEMORY_FD QTEST_FD MODE BYTES DEPTH SECONDS");
        memory = mmap(NULL, MEMORY_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, (int) strtol(argv[1], NULL, 10), 0);
        if (memory == MAP_FAILED)
                err(1, "can't map the guest's memory");
        slots = (void *) (memory + SLOTS_AT);
        bytes = (unsigned) strtoul(argv[4], NULL, 10);
        vring_init(&ring, RING_SIZE, memory + RING_AT, 4096);
        ring.avail->flags = VRING_AVAIL_F_NO_INTERRUPT;
        (void) prctl(PR_SET_TIMERSLACK, 1);
        const int qtest = (int) strtol(argv[2], NULL, 10);
        const unsigned depth = (unsigned) strtoul(argv[5], NULL, 10);
        if (strcmp(argv[3], "replay") == 0)
                replay(qtest, depth);
        else
                run(qtest, argv[3], depth, strtod(argv[6], NULL));
        return 0;
}
