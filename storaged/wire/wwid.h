/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The WWID of a LUN, in every spelling that arrays, /dev/disk/by-id and multipath use. Pure; fuzzed. */
#include <stdbool.h>

#include <storaged/error.h>

#define WWID_SIZE 256u

/*
 * True if the text can be a WWID and the name of a file: printable ASCII without blanks, slashes and double quotes,
 * with neither . nor - first.
 */
bool wwid_is_valid(const char *text);
/*
 * Converts a WWID to the form that multipath uses: "3" (NAA) or "2" (EUI-64) and lowercase digits; other names stay as
 * they are. -EINVAL: it names something else (a partition, a device of this node), or it could be either type; `err`
 * says what to write instead.
 */
int wwid_read(const char *text, char ret[static WWID_SIZE], struct storaged_error *err);
/* Returns NAME from a LUN's volume id, "STORAGE:NAME" or "STORAGE:0.0.1.NAME", or "" if the id has no colon. */
const char *wwid_in_volid(const char *volid);
/* True if both name the same LUN. */
bool wwid_is_same(const char *a, const char *b);
/*
 * False if multipathd may derive another WWID for the LUN than udev has. Its option recheck_wwid would then remove each
 * of the LUN's paths that comes back.
 */
bool wwid_can_be_rechecked(const char *wwid);
