/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Asks this node's libvirtd for its guests, and remembers when it does not answer. */
#include "core/job/job.h"
#include "core/problem/problem.h"

enum libvirtd_patience {
        LIBVIRTD_BRIEF,  /* the call fails at once if libvirtd is known to be late */
        LIBVIRTD_URGENT, /* the call fails at once if libvirtd is known to hang */
        LIBVIRTD_PATIENT,
};

/*
 * Lists libvirt's guests with the operation "list" of storaged-libvirt. `patience` says whether to wait for a slow
 * libvirtd.
 */
int job_libvirtd_list(Job *j, json_object *args, enum libvirtd_patience patience, json_object **ret,
                      struct storaged_error *err);
void problems_of_libvirtd(Problems *list);
