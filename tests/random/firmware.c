/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest of the random tests. It takes the place of the BIOS, so it boots in milliseconds. It drives the virtio
 * disks in four PCI slots, including hot-plugged disks, and gives a disk up when it is asked to.
 *
 * The guest writes in rounds. A round consists of LANES concurrent writes, followed by a flush. Each sector holds the
 * round's number and the incarnation, an id that is new for each boot and disk.
 *
 * The guest reports each confirmed round on its serial line (witness.py). From these reports, model.py computes what
 * the disk must hold.
 */
#include <stdint.h>

#define SLOTS 8192 /* must match model.py */
#ifdef SPACING     /* sectors from slot to slot */
#define LANES 4    /* the number of concurrent writes; must match model.py */
#define WORDS 128
#else
#define LANES 32
#define WORDS 1024 /* a whole subcluster, which QEMU writes at once */
#endif
#ifndef TICKS
#define TICKS 1 /* timer ticks to sleep after each request */
#endif
#define DISKS 4
#define FIRST_PCI_SLOT 16
#define ADDED_DISK 2 /* this disk can also be in the first free slot, where libvirt puts a disk without an address */
#define FREE_PCI_SLOT 2
#define UNPLUG_REQUESTS_PORT 0xae04 /* ACPI's hot plug, with a bit for each slot */
#define EJECT_PORT 0xae08
#define SERIAL_PORT 0x3f8
#define SERIAL_STATUS_PORT 0x3fd
#define VIRTIO_VENDOR 0x1af4
#define QUEUE_MAX 1024 /* the largest virtio queue; the size differs between QEMU versions */
#define POWER_PORT 0x600
#define BALLAST_BEGIN 0x400000 /* memory that is not zero, so that a migration has something to copy */
#define BALLAST_END 0x1000000

enum {
        PORT_FEATURES = 4,
        PORT_QUEUE_PAGE = 8,
        PORT_QUEUE_SIZE = 12,
        PORT_NOTIFY = 16,
        PORT_STATUS = 18
}; /* the registers of legacy virtio */
enum { REQUEST_WRITE = 1, REQUEST_FLUSH = 4 };
enum { HAS_NEXT = 1, DEVICE_WRITES = 2 };

typedef struct Descriptor {
        uint64_t address;
        uint32_t size;
        uint16_t flags, next;
} Descriptor;

typedef struct Request {
        uint64_t type, sector;
        uint32_t data[WORDS];
        uint8_t status;
} Request;

typedef volatile struct Disk {
        Descriptor descriptors[QUEUE_MAX];
        uint16_t offered_flags, n_offered, offered[QUEUE_MAX];
        _Alignas(4096) uint16_t used_flags;
        uint16_t n_used;
        uint64_t used[QUEUE_MAX + 1];
        Request requests[LANES];
        volatile Descriptor *table; /* the last of `descriptors`, because the ring must follow them */
        uint32_t slot, port, queue_size, incarnation, round;
        enum { ABSENT, WRITING, FLUSHING, FAILED } state;
} Disk;

/* The boot code, which switches to protected mode. The timer's interrupt handler only ends `hlt`. */
__asm__(".section .reset, \"ax\"\n"
        ".code16\n"
        "begin: lgdtl %cs:(gdt_pointer - begin + 0xff00)\n"
        "       mov $1, %eax\n"
        "       mov %eax, %cr0\n"
        "       ljmpl $8, $flat\n"
        ".code32\n"
        "flat:  mov $16, %eax\n"
        "       mov %eax, %ds\n"
        "       mov %eax, %es\n"
        "       mov %eax, %ss\n"
        "       mov $0x80000, %esp\n"
        "       lidt idt_pointer\n"
        "       jmp guest_main\n"
        "tick:  iret\n"
        "gdt:   .quad 0, 0x00cf9b000000ffff, 0x00cf93000000ffff\n"
        "gate:  .word tick - begin + 0xff00, 8, 0x8e00, 0xf\n"
        "gdt_pointer: .word 23; .long gdt\n"
        "idt_pointer: .word 33 * 8 - 1; .long gate - 32 * 8\n"
        ".org 0xf0\n"
        ".code16\n"
        "       jmp begin\n"
        ".org 0x100\n"
        ".code32\n"
        ".text\n");

static void out8(uint16_t port, uint8_t value)
{
        __asm__ volatile("outb %0, %1" : : "a"(value), "d"(port));
}

static void out16(uint16_t port, uint16_t value)
{
        __asm__ volatile("outw %0, %1" : : "a"(value), "d"(port));
}

static void out32(uint16_t port, uint32_t value)
{
        __asm__ volatile("outl %0, %1" : : "a"(value), "d"(port));
}

static uint8_t in8(uint16_t port)
{
        uint8_t value = 0;

        __asm__ volatile("inb %1, %0" : "=a"(value) : "d"(port));
        return value;
}

static uint32_t in32(uint16_t port)
{
        uint32_t value = 0;

        __asm__ volatile("inl %1, %0" : "=a"(value) : "d"(port));
        return value;
}

static uint16_t in16(uint16_t port)
{
        uint16_t value = 0;

        __asm__ volatile("inw %1, %0" : "=a"(value) : "d"(port));
        return value;
}

/* Selects a PCI configuration register, and returns the I/O port for its data. */
static uint16_t select_pci(uint32_t slot, uint32_t function, uint32_t offset)
{
        out32(0xcf8, 1U << 31 | slot << 11 | function << 8 | offset);
        return 0xcfc;
}

/*
 * Reports a finished round of writes on the serial line. Only the first byte has its top bit set, so that the reader
 * can find the next report after a migration has cut one off.
 */
static void report(Disk *d, unsigned index)
{
        out8(SERIAL_PORT, 0x80 | (d->state == FAILED) << 6 | index);
        for (int shift = 0; shift < 21; shift += 7) {
                out8(SERIAL_PORT, d->incarnation >> shift & 0x7f);
                out8(SERIAL_PORT, d->round >> shift & 0x7f);
        }
}

static int has_virtio_device(uint32_t slot)
{
        return in16(select_pci(slot, 0, 0)) == VIRTIO_VENDOR;
}

static void attach(Disk *d, unsigned index)
{
        d->slot = index == ADDED_DISK && has_virtio_device(FREE_PCI_SLOT) ? FREE_PCI_SLOT : FIRST_PCI_SLOT + index;
        if (!has_virtio_device(d->slot))
                return;
        d->port = 0xc000 + index * 0x100;
        out32(select_pci(d->slot, 0, 0x10), d->port);
        out32(select_pci(d->slot, 0, 4), 5); /* enables I/O ports and bus mastering */
        out8(d->port + PORT_STATUS, 3);
        out32(d->port + PORT_FEATURES, 1 << 9); /* Enable the flush feature, without which QEMU would write through. */
        d->queue_size = in16(d->port + PORT_QUEUE_SIZE);
        d->table = d->descriptors + QUEUE_MAX - d->queue_size;
        out32(d->port + PORT_QUEUE_PAGE, (uintptr_t) d->table >> 12);
        out8(d->port + PORT_STATUS, 7);
        d->incarnation = (uint32_t) __builtin_ia32_rdtsc() % 0x1ffff7;
        d->state = FLUSHING; /* makes the guest report round 0 before it writes */
}

static void eject(Disk *d)
{
        out32(EJECT_PORT, 1U << d->slot);
        d->n_offered = d->n_used = d->round = 0;
        d->state = ABSENT;
}

/* Without SPACING, each write goes to the middle of a cluster of its own, anywhere in a terabyte (test_pauses.py). */
static uint64_t choose_sector(Disk *d, unsigned lane)
{
#ifdef SPACING
        unsigned slot = lane * (SLOTS / LANES) + ((d->incarnation >> 3 * lane) + d->round) % (SLOTS / LANES);

        return (uint64_t) slot * SPACING;
#else
        uint32_t n = (d->incarnation + d->round * LANES + lane) * 0x9e3779b1 % (1 << 23);

        return (uint64_t) ((n ^ n >> 11) * 0x85ebca6b % (1 << 23)) * 256 + 128;
#endif
}

static void offer(Disk *d, unsigned lane, unsigned type)
{
        volatile Request *r = &d->requests[lane];
        uint16_t first = 3 * lane, last = first + 2;

        r->type = type;
        r->sector = choose_sector(d, lane);
        for (int i = 0; i < 128; i++)
                r->data[i] = i % 2 ? d->round : d->incarnation;
        d->table[first] = (Descriptor) { (uintptr_t) r, 16, HAS_NEXT, type == REQUEST_WRITE ? first + 1 : last };
        d->table[first + 1] = (Descriptor) { (uintptr_t) r->data, sizeof(r->data), HAS_NEXT, last };
        d->table[last] = (Descriptor) { (uintptr_t) &r->status, 1, DEVICE_WRITES, 0 };
        d->offered[d->n_offered % d->queue_size] = first;
        d->n_offered++;
#ifndef SPACING
        /* Submit each write alone. QEMU sorts a batch, so a retry would give each write the same cluster again. */
        out16(d->port + PORT_NOTIFY, 0);
#endif
}

static void advance(Disk *d, unsigned index)
{
        for (unsigned lane = 0; lane < LANES; lane++) {
                if (d->requests[lane].status) {
                        d->state = FAILED;
                        report(d, index);
                        return;
                }
        }
        if (d->state == WRITING) {
                offer(d, 0, REQUEST_FLUSH);
                d->state = FLUSHING;
        } else {
                report(d, index);
                d->round++;
                for (unsigned lane = 0; lane < LANES; lane++)
                        offer(d, lane, REQUEST_WRITE);
                d->state = WRITING;
        }
        out16(d->port + PORT_NOTIFY, 0);
}

/* Starts the timer, with 18 interrupts a second on vector 32. The interrupt controller acknowledges them by itself. */
static void start_timer(void)
{
        static const uint8_t setup[][2] = { { 0x20, 0x11 }, { 0x21, 32 },   { 0x21, 4 }, { 0x21, 3 },
                                            { 0x21, 0xfe }, { 0x43, 0x34 }, { 0x40, 0 }, { 0x40, 0 } };

        *(volatile uint32_t *) 0xfee000f0 = 0x1ff; /* enables the local APIC */
        *(volatile uint32_t *) 0xfee00350 = 0x700; /* makes the APIC pass the timer's interrupts on */
        for (unsigned i = 0; i < sizeof(setup) / sizeof(setup[0]); i++)
                out8(setup[i][0], setup[i][1]);
}

void guest_main(void)
{
        Disk *disks = (Disk *) 0x100000;
        uint8_t keeps_disks = 0; /* the last byte from the witness */

        for (uintptr_t page = BALLAST_BEGIN; page < BALLAST_END; page += 4096)
                *(volatile uint8_t *) page = 1;
        out32(select_pci(1, 3, 0x40), POWER_PORT | 1);
        out32(select_pci(1, 3, 0x80), 1);
        out16(POWER_PORT + 2, 0x100); /* enables the power button */
        start_timer();
        for (;;) {
                if (in8(SERIAL_STATUS_PORT) & 1)
                        keeps_disks = in8(SERIAL_PORT);
                const uint32_t unwanted = keeps_disks ? 0 : in32(UNPLUG_REQUESTS_PORT);

                for (unsigned i = 0; i < DISKS; i++) {
                        Disk *d = &disks[i];

                        if (d->state == ABSENT)
                                attach(d, i);
                        else if (d->state == FAILED || d->n_used != d->n_offered)
                                continue;
                        else if (unwanted >> d->slot & 1)
                                eject(d);
                        else
                                advance(d, i);
                }
                if (in16(POWER_PORT) & 0x100)
                        out16(POWER_PORT + 4, 0x2000); /* power off */
                for (int i = 0; i < TICKS; i++)
                        __asm__ volatile("sti; hlt");
        }
}
