/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The list of current problems, as this node sees them. A storage's status and health, the doctor, the alarms and the
 * API all show this list. To add a problem, write a check and list it in your module's descriptor.
 *
 * A check calls problem_add() if it finds a problem, problem_undecided() if it can't tell, and neither if all is well.
 * It must report what it could not examine, because otherwise an existing alarm is cleared. Describe the problem's code
 * and its alarm in docs/reference/codes.md.
 */
#include "base/str.h"
#include "base/vec.h"
#include "core/core.h"

enum severity {
        SEVERITY_WARNING,
        SEVERITY_ERROR,
        /* Only the checks of the `doctor` command report these two. */
        SEVERITY_INFO,
        SEVERITY_OK,
};

typedef struct ProblemAlarm {
        const char *name;   /* NULL if the problem raises no alarm */
        const char *object; /* defaults to the problem's object, and then to this node */
        const char *detail; /* optional: distinguishes alarms that have the same name and object */
        const char *text;   /* defaults to the problem's summary */
        bool is_of_node;   /* The alarm is about this node, so there is only one, regardless of the problem's object. */
        bool is_error;     /* the alarm is an error, even if the problem is a warning */
        bool is_shared;    /* other nodes may see the very same problem */
        bool is_immediate; /* the alarm is raised without the usual delay */
        bool is_isolated;  /* the problem keeps this node from writing the cluster's list of alarms */
} ProblemAlarm;

typedef struct Problem {
        const char *code; /* a word in capitals that never changes its meaning */
        enum severity severity;
        /*
         * The objects that the problem concerns; each may be NULL. They decide who may see the problem and its alarm,
         * and which objects show it. `guest` is a VMID or name, `volume` a volume id, and `job` a backup job's id.
         * `storage` defaults to that of the volume.
         */
        const char *storage, *lun, *member, *guest, *volume, *job;
        /* The subject that the `doctor` command shows. It defaults to the guest, job, storage, LUN or member. */
        const char *object;
        const char *remedy; /* optional advice, which must be safe to follow as it stands */
        uint64_t since;     /* when the problem began, in seconds since 1970; 0 if unknown */
        /* The problem is a cached result of an earlier run of a check that only the `doctor` command runs. */
        bool is_cached;
        const char *reason; /* optional: marks the storage as degraded, with this reason */
        ProblemAlarm alarm;
        const char *check, *summary; /* set by problem_add() */
} Problem;

enum problems_use {
        PROBLEMS_SHOWN, /* the list is for users, who see the problems of their storages */
        /* The list is for the `doctor` command, which runs its checks anew, so cached results are left out. */
        PROBLEMS_EXAMINED,
        PROBLEMS_ALARMED,
};

typedef struct Problems {
        Core *core;
        /* The job in which checks may wait. It is NULL when the list is for a storage's status, which must not wait. */
        Job *job;
        enum problems_use use;
        const char *check; /* the name of the running check */
        VEC(Problem) found;
        json_object *unknown, *elsewhere; /* the alarms passed to problem_undecided() and problem_elsewhere() */
        StrList texts;
        /* Optional: is called for each problem that has been added. */
        void (*on_add)(void *userdata, const Problem *p);
        void *userdata;
} Problems;

typedef struct ProblemCheck {
        const char *name;
        void (*run)(Problems *list); /* may wait in list->job */
        int order;                   /* checks run, and are shown, in ascending order */
} ProblemCheck;

#define PROBLEMS_EACH(p, list)                                                                                         \
        for (const Problem *p = (list)->found.items; (list)->found.n > 0 && p < (list)->found.items + (list)->found.n; \
             p++)

void problems_deinit(Problems *list);
/* Runs the array of `checks`, which ends with an entry without a name. Returns 0 or -ECANCELED. */
int problems_find(Problems *list, const ProblemCheck *checks, struct storaged_error *err);

/* Adds a copy of the problem to the list, with the formatted text as its summary. */
void problem_add(Problems *list, const Problem *p, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Formats a string, such as a remedy, that is freed together with the list. */
const char *problem_text(Problems *list, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Reports that an alarm must be neither raised nor ended. A NULL `object` means all alarms of that name. */
void problem_undecided(Problems *list, const char *alarm, const char *object);
/* Reports that this node lacks the object, and so must not end the alarm that other nodes raise for it. */
void problem_elsewhere(Problems *list, const char *alarm, const char *object);

#define ALARM_ID_SIZE 512
const char *severity_to_string(enum severity severity);
/* An unknown word is a warning. */
enum severity severity_from_string(const char *word);
/* Returns the name of the object, such as a storage or node, for which `node` raises this problem's alarm. */
const char *problem_get_alarm_object(const Problem *p, const char *node);
void problem_format_alarm_id(const Problem *p, const char *node, char ret[static ALARM_ID_SIZE]);
/* The JSON members that name the objects of a problem or an alarm. The list ends with NULL. */
extern const char *const problem_object_keys[];
/* Adds the problem's objects to `row`, under those keys. */
void problem_add_objects(const Problem *p, json_object *row);
/* Returns the problem as a new DoctorFinding (docs/reference/api.md). */
json_object *problem_to_json(const Problem *p, const char *node);
