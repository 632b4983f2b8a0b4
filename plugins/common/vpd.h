/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The identity of a LUN from its SCSI vital product data. The input is not trusted; fuzzed. */
#include <stddef.h>
#include <stdint.h>

#define WWID_MAX 256
#define VPD_NAMES_MAX 512

typedef struct VpdIdentity {
        char wwid[WWID_MAX]; /* the name in udev and multipath: a digit for the type, then hex or text; or "" */
        /* All its names in the same format, each between blanks; or "". */
        char names[VPD_NAMES_MAX];
        int port_group; /* target port group, for ALUA; -1: unknown */
        int port;       /* relative target port; -1: unknown */
} VpdIdentity;

/*
 * Page 0x83, device identification (SPC-4, 7.8.6). `vendor` and `model` from the standard inquiry are part of
 * vendor-specific names. 0, or -EINVAL: not a valid page.
 */
int vpd_parse_page(const uint8_t *page, size_t len, const char *vendor, const char *model, VpdIdentity *ret);
/* True if `names` contains the WWID. */
int vpd_has_name(const char *names, const char *wwid);
/*
 * True if a disk whose names are `now` is another LUN than `wwid`. A LUN has several names, of which udev chooses one.
 * So `wwid` is compared with all of them, and `now` with `before`: the names when the kernel read them, or "".
 */
int vpd_is_other(const char *now, const char *before, const char *wwid);
/* Page 0x80, unit serial number: printable text without surrounding blanks, truncated to `size`. -EINVAL. */
int vpd_parse_serial(const uint8_t *page, size_t len, char *ret, size_t size);
/* Makes a name of the serial number, for disks without another one. */
void vpd_put_serial_name(const char *vendor, const char *model, const char *serial, char ret[static WWID_MAX]);
/* Converts the kernel's device/wwid ("naa.…", "eui.…", "t10.…") to multipath's format. -EINVAL. */
int vpd_wwid_from_sysfs(const char *text, char *ret, size_t size);
/* True if the WWID is not empty and has no slashes, blanks or control characters. */
int vpd_wwid_is_valid(const char *wwid);
