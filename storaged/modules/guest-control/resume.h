/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Resumes the guests of this node that an I/O error has paused, once their storages are back. */
#include "core/volume/access.h"
#include "core/job/background-task.h"
#include "core/problem/problem.h"
#include "core/storage/storage.h"
#include "wire/guest.h"

enum resume_mode { RESUME_NOW, RESUME_DRY_RUN };

/*
 * Resumes the paused guests, and returns them in order: [{"guest", "state": "resumed", "ready" or "waiting",
 * "reason"?}].
 */
int job_resume_guests(Job *j, enum resume_mode mode, json_object **ret, struct storaged_error *err);
/*
 * Resumes guests whenever one may be able to continue, unless the policy forbids it. Until a command has set the
 * policy, that needs the consent of the failed disks' storages (core/storage/consent.h).
 */
extern const BackgroundTask resume_background_task;
/* Adds the guests that stay paused to the list of problems (problem/problem.h). */
void problems_of_paused_guests(Problems *list);

/*
 * Resumes one guest at once, if only thin disks have paused it. `names` lists the guest's thin volumes, which all have
 * free space now; `volid` is one of them.
 */
int job_resume_grown(Job *j, uint64_t pid, const char *volid, const StrList *names, struct storaged_error *err);

/* The state of a storage. It is read once in each pass over the paused guests. */
typedef struct ResumeStorage {
        char id[STORAGE_ID_MAX];
        enum storage_state state;
        uint64_t avail_bytes, total_bytes;
} ResumeStorage;

/* Fails if the storage, in the state `s`, would cause another I/O error on that disk. Does no I/O. */
int resume_check_storage(const ResumeStorage *s, const DiskRef *disk, struct storaged_error *err);
/* -EAGAIN unless all storages of the guest are active. It asks each of them. */
int job_guest_check_storages(Job *j, const Guest *g, struct storaged_error *err);
