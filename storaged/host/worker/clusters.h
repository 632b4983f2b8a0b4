/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes the data clusters of a qcow2 image in its file, while qemu-nbd has the image open. That saves the
 * two copies in memory that each byte takes through qemu-nbd's socket. QEMU still does all that involves metadata.
 */
#include "host/worker/disk.h"

/*
 * Returns NULL if the file can't be accessed without the page cache. `fd` is the image's top layer, and is borrowed.
 * `name` must outlive the result.
 */
Clusters *clusters_new(const char *name, int fd);
void clusters_free(Clusters *c);
/* Returns the image's file, which the result keeps open. */
int clusters_get_fd(const Clusters *c);

/*
 * These functions transfer the beginning of a range of the guest's data, and return how many bytes that was. They
 * return 0 if the range is left to QEMU, as after any failure. Several threads may call them at once.
 */
size_t clusters_read(Clusters *c, void *buf, size_t n, uint64_t offset);
size_t clusters_write(Clusters *c, const void *buf, size_t n, uint64_t offset);
/* Returns how much of a range that is left to QEMU comes before the next piece that is long enough for us. */
size_t clusters_find_next(Clusters *c, const void *buf, size_t n, uint64_t offset, bool is_write);
/* Makes durable what clusters_write() has written. QEMU's flush does not cover that. */
int clusters_flush(Clusters *c);
