/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The limits by address that /etc/default/pveproxy sets for Proxmox VE's login port. Our HTTPS port takes the same
 * passwords, so it obeys them, too. The file is read again when it changes, because an administrator who sets a limit
 * restarts only pveproxy.
 */
#include <stdbool.h>
#include <sys/stat.h>

#include "base/str.h"

typedef struct ProxyLimits {
        char *listen_ip; /* NULL means all addresses */
        StrList allowed, denied;
        bool denies_others; /* POLICY=deny; it applies to an address that is in both lists, or in none */
        bool is_invalid;    /* the file can't be understood, so nobody is admitted */
        struct stat file;   /* as it was when it was read; zeroes if it is missing */
} ProxyLimits;

void proxy_limits_deinit(ProxyLimits *l);
/* Reads the file if it has changed. `l` begins as zeroes. */
void proxy_limits_refresh(ProxyLimits *l);
/* Whether a client at `address` may use the accepted socket `fd`. */
bool proxy_limits_admit(ProxyLimits *l, int fd, const char *address);
