/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads a running guest from libvirt's status file. libvirtd is not called, so this also works while it hangs. */
#include "core/job/job.h"
#include "wire/guest.h"

/* Fills a zeroed guest. Returns -ESRCH if the guest no longer runs. */
int job_status_read(Job *j, const char *name, Guest *ret, struct storaged_error *err);
/*
 * Returns whether the guest runs, or is paused on request. That excludes a migration, and a pause that libvirt or an
 * I/O error has caused.
 */
bool status_is_settled(const Guest *g);
