/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* SCSI commands that only read, with SG_IO. */
#include <stdbool.h>
#include <stdint.h>

/*
 * Sends a command, and returns the number of bytes received. Returns -ENODEV if the array no longer has the LUN. Other
 * errors include -ETIMEDOUT, -ENOLINK and -EIO.
 */
int scsi_command(int fd, uint8_t *cdb, uint8_t cdb_len, uint8_t *data, uint32_t len);
/*
 * Asks the array whether the LUN is write-protected; the kernel asks only when it finds the disk. Returns false if
 * there is no answer.
 */
bool scsi_is_write_protected(int fd);
