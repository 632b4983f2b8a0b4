/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Collects the figures of all nodes for one user. */
#include "core/job/job.h"

typedef struct TopQuery {
        const char *user;
        const char *node, *storage, *guest; /* each selects some rows; NULL selects all */
        const char *sort;                   /* the member of IoRates whose largest values come first */
} TopQuery;

/* Returns the ClusterIo of top.answers. A node that does not answer is listed with the reason. */
int job_cluster_report(Job *j, const TopQuery *q, json_object **ret, struct storaged_error *err);
