/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A background task is background work: a job that runs when something has changed, and never twice at a time. A
 * wake-up that comes during a run leads to one more run. After a failure it runs again, with pauses that double.
 *
 * To add one, define a `const BackgroundTask` in its module, and list it in the module's descriptor:
 *
 *      const BackgroundTask quota_duty = {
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
};

/* All of it is borrowed. Events may also come while the daemon starts or stops. */
typedef struct BackgroundEvent {
        enum background_task_trigger trigger;
        const char *path;    /* FILE: relative to the cluster directory; NULL: any file may have changed */
        bool is_local;       /* FILE: this node's kernel reported it, so the file's size and time are current */
        const char *storage; /* STATUS, VOLUME */
        const char *action, *volname; /* VOLUME */
        const char *snapshot;         /* VOLUME; or NULL */
        json_object *inventory;       /* LUNS; NULL: outdated */
} BackgroundEvent;

#define WATCHED_FILES(...) ((const char *const[]) { __VA_ARGS__, NULL })

/* Nothing has failed, but work is left: run again after the next pause. No other module's answer has this value. */
enum { BACKGROUND_E_AGAIN = 1000 };

typedef struct BackgroundTask {
        const char *name, *id; /* of its job, as in JobSpec; id NULL: this node's name */

        unsigned wake_on;         /* enum background_task_trigger */
        const char *const *files; /* in the cluster directory; "name*" matches all that begin with "name" */
        uint64_t delay_usec;      /* from such an event to the run */
        uint64_t period_usec;     /* from a successful run to the next one; 0: only events wake it */
        /*
         * If set, it gets those events instead, and calls background_task_schedule() if they matter. It must not wait.
         * A background task that has nothing to wait for does its work here, and has no `run`.
         */
        void (*on_event)(Core *c, const BackgroundEvent *e);

        job_part run; /* 0, BACKGROUND_E_AGAIN or an error. `data` is NULL, except after background_task_add() */
        void (*on_done)(Core *c);      /* after each run, when it no longer counts as running; or NULL */
        void (*free_data)(void *data); /* for background_task_add(); or NULL */

        uint64_t retry_first_usec, retry_max_usec; /* 0: a failure waits for the next event or period */
        /* "FAILURE: reason" is logged as a warning, once while the reason stays. "%s" is the id. NULL: no warning. */
        const char *failure;
        /*
         * For a background task that rereads many files on each event. In a long burst of events it runs only a fifth
         * of the time, so that the work which causes them gets done. That delays a run by a second at most.
         */
        bool is_paced;
        /* Gets each event before the other background tasks, because it restores operation locks that they must
         * respect. */
        bool is_first;
        bool is_vital; /* as in JobSpec */
} BackgroundTask;

/* Runs the background task after `usec`, unless it is due earlier. */
void background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec);
/* Begins its job before this returns, or after the run that is under way. */
void background_task_begin(Core *c, const BackgroundTask *d);
/* Drops the run that is due. One that is under way continues. */
void background_task_cancel(Core *c, const BackgroundTask *d);
/* For a paced background task, at the end of a run: the next one is urgent, and does not wait. */
void background_task_hurry(Core *c, const BackgroundTask *d);
/* The next pause is the first one again. */
void background_task_reset_pause(Core *c, const BackgroundTask *d);
/* The pause after the last run; 0 if that succeeded, or after background_task_reset_pause(). */
uint64_t background_task_get_pause(const Core *c, const BackgroundTask *d);
/* Whether a run is under way. */
bool background_task_is_running(const Core *c, const BackgroundTask *d);

/*
 * For a background task that runs once for each of several objects, independently: begins it for the object `id`, and
 * repeats it until `run` returns 0. Takes `data` in any case. 0, -ENOMEM or -ECANCELED (storaged ends).
 */
int background_task_add(Core *c, const BackgroundTask *d, const char *id, void *data);
/* Whether that object's work has not ended yet. */
bool background_task_has(const Core *c, const BackgroundTask *d, const char *id);

/* Passes an event to the background tasks in Core.background tasks that ask for it, in their order. */
void background_tasks_notify(Core *c, const BackgroundEvent *e);
/* After jobs_end(). */
void background_tasks_end(Core *c);
