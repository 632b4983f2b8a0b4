/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A background task is a job that runs when something has changed, and never twice at a time. A
 * wake-up that comes during a run leads to one more run. After a failure it runs again, with pauses that double.
 *
 * To add one, define a `const BackgroundTask` in its module, and list it in the module's descriptor:
 *
 *      const BackgroundTask quota_background_task = {
 *              .name = "apply", .id = "quotas",
 *              .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG, .files = WATCHED_FILES("quota.cfg"),
 *              .run = apply_quotas, .failure = "can't apply the quotas",
 *              .retry_first_usec = 5 * USEC_PER_SEC, .retry_max_usec = 60 * USEC_PER_SEC,
 *      };
 *
 * A background task that only its own module wakes, with background_task_schedule(), need not be listed. No background
 * task runs in a passive core.
 */
#include "base/clock.h"
#include "core/job/job.h"

enum background_task_trigger {
        WAKE_ON_START = 1 << 0,   /* the daemon has started */
        WAKE_ON_READY = 1 << 1,   /* the cluster directory answers: at the start or later, and after it was replaced */
        WAKE_ON_MEMBERS = 1 << 2, /* the members or the quorum have changed */
        WAKE_ON_CONFIG = 1 << 3,  /* a new storage.cfg is in force */
        WAKE_ON_STATUS = 1 << 4,  /* the status of a storage was refreshed, or its state has changed */
        WAKE_ON_VOLUME = 1 << 5,  /* a volume has changed */
        WAKE_ON_LUNS = 1 << 6,    /* there is a new inventory of LUNs, or the last one is outdated */
        WAKE_ON_FILE = 1 << 7,    /* a file in the cluster directory has changed; BackgroundTask.files asks for this */
        WAKE_ON_DOMAINS = 1 << 8, /* this node has libvirt guests, and their definitions may have changed */
        WAKE_ON_ACTION = 1 << 9,  /* a plugin's action without a storage has ended, and may have changed this node */
};

/* An event that wakes background tasks. Its members are borrowed. Events also come while the daemon starts or stops. */
typedef struct BackgroundEvent {
        enum background_task_trigger trigger;
        const char *path; /* WAKE_ON_FILE: the file below the cluster directory; NULL if any may have changed */
        bool is_local; /* WAKE_ON_FILE: this node's kernel reported the change, so the file's size and time are current
                        */
        const char *storage;          /* set for WAKE_ON_STATUS and WAKE_ON_VOLUME */
        const char *action, *volname; /* set for WAKE_ON_VOLUME */
        const char *snapshot;         /* WAKE_ON_VOLUME: the snapshot that the action concerned, or NULL */
        bool is_new;                  /* WAKE_ON_VOLUME: this node has just created the volume */
        json_object *inventory;       /* WAKE_ON_LUNS: the new inventory, or NULL if the last one is outdated */
} BackgroundEvent;

#define WATCHED_FILES(...) ((const char *const[]) { __VA_ARGS__, NULL })

/*
 * A background task returns this value if work is left, in order to run again after its retry delay. It is not a
 * failure. The value differs from the result codes of all other modules.
 */
enum { BACKGROUND_E_AGAIN = 1000 };

typedef struct BackgroundTask {
        const char *name, *id; /* name the task's job, as in JobSpec; a NULL id stands for this node's name */

        unsigned wake_on; /* enum background_task_trigger */
        /* Changes of these files in the cluster directory wake the task. A trailing "*" matches any ending. */
        const char *const *files;
        uint64_t delay_usec;  /* the time from an event to the run */
        uint64_t period_usec; /* the time from a successful run to the next one; 0 if only events wake the task */
        /*
         * Optional: receives the events, and calls background_task_schedule() for those that matter. This function must
         * not wait. A background task that has nothing to wait for does its work here, and has no `run`.
         */
        void (*on_event)(Core *c, const BackgroundEvent *e);

        /* Does the work, and returns 0, BACKGROUND_E_AGAIN or an error. `data` comes from background_task_add(). */
        job_part run;
        void (*on_done)(Core *c);      /* optional: is called after each run has ended */
        void (*free_data)(void *data); /* optional: frees the data of background_task_add() */

        /* The first and the longest pause after a failure. With 0, the task waits for the next event or period. */
        uint64_t retry_first_usec, retry_max_usec;
        /*
         * Optional: the beginning of the warning that is logged when a run fails. The reason follows after a colon, and
         * each reason is logged only once. "%s" stands for the task's id.
         */
        const char *failure;
        /*
         * Rate-limits the task, for tasks that reread many files. During a long burst of events, the task runs for at
         * most a fifth of the time, so that it does not starve the work that causes the events. A run is delayed by a
         * second at most.
         */
        bool is_paced;
        /*
         * The task gets each event before the other tasks. This is for a task that restores operation locks (which keep
         * a volume from being changed during a copy, for example), because the other tasks must respect those locks.
         */
        bool is_first;
        bool is_vital; /* the node counts as dead if this task is late; see job_is_vital() */
} BackgroundTask;

/* Runs the background task after `usec`, unless it is due earlier. */
void background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec);
/* Begins the task's job before this call returns, or after the run that is under way. */
void background_task_begin(Core *c, const BackgroundTask *d);
/* Cancels the scheduled run. A run that is under way continues. */
void background_task_cancel(Core *c, const BackgroundTask *d);
/* Exempts the next run of a rate-limited task (`is_paced`) from its delay. Call this at the end of a run. */
void background_task_hurry(Core *c, const BackgroundTask *d);
/* Resets the pause between retries to its first value. */
void background_task_reset_pause(Core *c, const BackgroundTask *d);
/*
 * Returns the retry delay that follows the task's last run. It is 0 if that run succeeded, or after
 * background_task_reset_pause().
 */
uint64_t background_task_get_pause(const Core *c, const BackgroundTask *d);
/* Whether a run is under way. */
bool background_task_is_running(const Core *c, const BackgroundTask *d);

/*
 * Begins the task for the object `id`, independently of other objects, and repeats it until `run` returns 0. Takes
 * `data` in any case. Returns 0, -ENOMEM, or -ECANCELED if storaged is ending.
 */
int background_task_add(Core *c, const BackgroundTask *d, const char *id, void *data);
/* Tells whether the work that background_task_add() began for the object `id` is still unfinished. */
bool background_task_has(const Core *c, const BackgroundTask *d, const char *id);

/* Passes an event to each background task that asks for it. */
void background_tasks_notify(Core *c, const BackgroundEvent *e);
/* Frees the state of all background tasks. Call this after jobs_end(). */
void background_tasks_end(Core *c);
