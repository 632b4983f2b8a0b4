/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* SCSI commands that only read, with SG_IO. */
#include <stdbool.h>
#include <stdint.h>

/* The number of bytes received. -ENODEV: the array no longer has the LUN; -ETIMEDOUT, -ENOLINK, -EIO, … */
int scsi_command(int fd, uint8_t *cdb, uint8_t cdb_len, uint8_t *data, uint32_t len);
/* Asks the array, because the kernel does so only when it finds the disk. False also without an answer. */
bool scsi_is_write_protected(int fd);
