/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How the cluster resumes guests after an I/O error. */
#include "core/job/job.h"
#include "wire/guest.h"

typedef struct ResumePolicy {
        bool is_set; /* a command has stored the policy; otherwise these are the defaults */
        bool is_auto;
        char *order, *skip; /* comma-separated guests: those to resume first, and those to leave paused */
        uint64_t delay_s;   /* the delay between resuming two guests */
        json_object *rest;  /* JSON members that a newer release has written */
        json_object *order_positions, *skip_positions; /* from policy_parse_lists() */
} ResumePolicy;

/* A change of the policy. A setting stays as it is if its member is NULL, or its `has_` flag is false. */
typedef struct PolicyChange {
        const char *order, *skip;
        bool has_auto, is_auto;
        bool has_delay;
        uint64_t delay_s;
} PolicyChange;

void policy_deinit(ResumePolicy *p);
/* Prepares `order` and `skip` for the three functions below. job_read_policy() has done that. */
void policy_parse_lists(ResumePolicy *p);
/* Whether the policy excludes the guest from resuming. */
bool policy_skips(const ResumePolicy *p, const Guest *g);
/* Returns the guest's position in the policy's order, or UINT64_MAX if the guest is not named. */
uint64_t policy_get_position(const ResumePolicy *p, const Guest *g);
/*
 * Compares two guests for the order of resuming: by the policy, then by their own start order, then by their ids.
 * Returns less than 0 if `a` is resumed first.
 */
int policy_compare(const ResumePolicy *p, const Guest *a, const Guest *b);
/* The same without the ids. Returns 0 if nobody has set an order between the two guests. */
int policy_compare_ranks(const ResumePolicy *p, const Guest *a, const Guest *b);

/* Fills a zeroed policy; with the defaults if none is stored. */
int job_read_policy(Job *j, ResumePolicy *ret, struct storaged_error *err);
/*
 * Applies the change, which may be empty. Otherwise the job keeps the policy's lock until its end. *ret is {"auto",
 * "order", "skip", "delay"}.
 */
int job_update_policy(Job *j, const PolicyChange *change, json_object **ret, struct storaged_error *err);
