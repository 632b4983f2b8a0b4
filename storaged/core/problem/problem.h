/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The list of what is wrong, as this node sees it. A storage's status and health, the doctor, the alarms and the API
 * all show this list.
 *
 * To add a problem, write a check and give it a row in your module's descriptor. A check has three answers:
 * problem_add(), problem_undecided(), or silence, which means that all is well. It must not be silent about what it
 * could not examine, because that ends the alarm. Describe the code in docs/codes.md, and the alarm in
 * docs/api.md.
 */
#include "base/str.h"
#include "base/vec.h"
#include "core/core.h"

enum severity {
        SEVERITY_WARNING,
        SEVERITY_ERROR,
};

typedef struct ProblemAlarm {
        const char *name;   /* NULL: the problem raises none */
        const char *object; /* NULL: that of the problem, else this node */
        const char *detail; /* tells alarms of one name and object apart; or NULL */
        const char *text;   /* NULL: the problem's summary */
        bool is_of_node;    /* this node has one such alarm, whatever the problem's object is */
        bool is_error;      /* even if the problem is a warning */
        bool is_shared;     /* other nodes may see the very same problem */
        bool is_immediate;  /* it is raised at first sight, without the delay */
        bool is_isolated;   /* it keeps this node from writing the cluster's ledger */
} ProblemAlarm;

typedef struct Problem {
        const char *code; /* a word in capitals that never changes its meaning */
        enum severity severity;
        const char *storage, *lun, *member; /* what it is about; each may be NULL */
        const char *object;                 /* what the doctor names; NULL: the first of those three */
        const char *remedy;                 /* must be safe to follow as it stands; or NULL */
        uint64_t since;                     /* seconds since 1970; 0: not known */
        bool is_cached;                     /* found earlier by a test that the doctor makes itself */
        const char *reason;                 /* for the status of its storage, which is degraded at best; or NULL */
        ProblemAlarm alarm;
        const char *check, *summary; /* set by problem_add() */
} Problem;

enum problems_use {
        PROBLEMS_SHOWN,    /* to any user who may see their storages */
        PROBLEMS_EXAMINED, /* by the doctor, so without those that are cached */
        PROBLEMS_ALARMED,
};

typedef struct Problems {
        Core *core;
        Job *job; /* NULL for the status of a storage, which must not wait */
        enum problems_use use;
        const char *check; /* that is running */
        VEC(Problem) found;
        json_object *unknown, *elsewhere; /* for the alarms; as in monitor/ledger.h */
        StrList texts;
        bool has_failed; /* out of memory */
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
/* Runs the checks; name NULL ends them. -ECANCELED, -ENOMEM. */
int problems_find(Problems *list, const ProblemCheck *checks, struct storaged_error *err);

/* Copies the problem with all its texts. */
void problem_add(Problems *list, const Problem *p, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* A text that lives as long as the list, for a remedy or the like. */
const char *problem_text(Problems *list, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* The alarm is neither raised nor ended. `object` NULL: all of that name. */
void problem_undecided(Problems *list, const char *alarm, const char *object);
/* This node does not have the object, so it can't end what other nodes report. */
void problem_elsewhere(Problems *list, const char *alarm, const char *object);

#define ALARM_ID_SIZE 512
const char *severity_to_string(enum severity severity);
/* Of a problem that has an alarm, as seen by `node`. */
const char *problem_get_alarm_object(const Problem *p, const char *node);
void problem_format_alarm_id(const Problem *p, const char *node, char ret[static ALARM_ID_SIZE]);
/* A DoctorFinding of docs/api.md. New reference; NULL: out of memory. */
json_object *problem_to_json(const Problem *p, const char *node);
