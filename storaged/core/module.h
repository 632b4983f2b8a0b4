/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A module is one feature of the daemon, in a folder of storaged/modules. The descriptor in its module.c is all that
 * the core knows about the module. The Makefile finds the folders, so a new module needs no entry in any list.
 *
 * The core describes its own routes, tasks and records in the same way, in core/core-module.c and api/api-module.c.
 */
#include "core/core.h"
#include "core/module-hooks.h"

struct MetricsPage;

/* These macros build the NULL-terminated lists in a module's descriptor. */
#define MODULE_NEEDS(...) ((const char *const[]) { __VA_ARGS__, NULL })
#define MODULE_ROUTES(...) ((const struct Route *const[]) { __VA_ARGS__, NULL })
#define MODULE_BACKGROUND_TASKS(...) ((const struct BackgroundTask *const[]) { __VA_ARGS__, NULL })

/* Describes a struct that a module keeps in each Core. The struct starts as zeros. */
typedef struct ModuleState {
        size_t size;
        /* The offset at which the struct ends in Core.module_states, or 0 until it has been assigned space there. */
        size_t end;
} ModuleState;

/* Every member except the name is optional. */
typedef struct Module {
        const char *name;
        /* The modules whose headers this one may include. tools/check-layers enforces the list. */
        const char *const *needs;

        const struct Route *const *routes; /* tables of routes; api/route.h */
        const struct BackgroundTask *const
                *background_tasks;               /* the background tasks that events wake; core/job/background-task.h */
        const struct RecordKind *const *records; /* what the module stores; core/job/record.h */
        const struct Settler *settlers;          /* they settle the work of lost nodes; core/volume/settle.h */
        const struct ProblemCheck *problem_checks; /* cheap checks, which raise alarms; core/problem/problem.h */
        /* Checks that run only for the diagnostic command `doctor`; see core/problem/doctor.h. */
        const struct DoctorCheck *doctor_checks;
        /* Adds the module's metrics for Prometheus, without waiting; see api/metrics-page.h. */
        void (*add_metrics)(struct MetricsPage *page);
        ModuleState *state;
        ModuleHooks hooks;

        /* The stages of the daemon's start. In each stage, a module runs after the modules that it needs. */
        /*
         * Runs when workers are available, before the configuration is read. A passive (read-only) core runs only this
         * stage.
         */
        void (*init)(Core *c);
        int (*open)(Core *c);   /* runs once storages, locks and tasks exist; returns 0 or -ENOMEM */
        void (*start)(Core *c); /* runs once other nodes can be called */

        /*
         * The following hooks are the stages of the daemon's shutdown. In each stage, the modules run in the reverse of
         * their start order. The hooks also run after a failed start.
         */
        void (*stop)(Core *c);  /* runs after all jobs have ended */
        void (*close)(Core *c); /* runs after all calls to other nodes have ended */
        /* Runs after the storages and tasks have been freed, so no callback reaches the module any more. */
        void (*deinit)(Core *c);
} Module;

extern const Module core_module;

/*
 * Makes the modules known to this process, in addition to those that are known already. `modules` ends with NULL, and
 * may have any order. Call this before the first Core is created.
 */
void modules_register(const Module *const *modules);

/* Returns the registered modules, followed by NULL. Each module comes after those that it needs. */
const Module *const *modules_get_all(void);
size_t modules_count(void);

/*
 * Each of these functions joins one kind of descriptor entry, such as the routes, from all modules into one list. Lists
 * of checks are sorted by their member `order`.
 */
const struct Route *const *modules_get_routes(void);
const struct BackgroundTask *const *modules_get_background_tasks(void);
const struct RecordKind *const *modules_get_records(void);
const struct ProblemCheck *modules_get_problem_checks(void);
const struct DoctorCheck *modules_get_doctor_checks(void);

/* Returns a module's struct in this core. Each module wraps this call in a function with the right type. */
void *module_get_state(const Core *c, ModuleState *state);

/* Declares `module`, and runs the next statement for each registered module. */
#define MODULE_EACH(module) \
        for (const Module *const *module##_at = modules_get_all(), *module; (module = *module##_at); module##_at++)

/* Yields the hook of that name, or NULL if no module has it. Use it for hooks that only one module provides. */
#define MODULE_HOOK(name)                                          \
        ({                                                         \
                __typeof__((ModuleHooks) { 0 }.name) hook_ = NULL; \
                MODULE_EACH (provider_)                            \
                        hook_ = hook_ ?: provider_->hooks.name;    \
                hook_;                                             \
        })

/* Calls a hook that only one module provides, and yields its result. Yields `fallback` if no module has the hook. */
#define MODULE_CALL(name, fallback, ...)                         \
        ({                                                       \
                __auto_type function_ = MODULE_HOOK(name);       \
                function_ ? function_(__VA_ARGS__) : (fallback); \
        })

/* Calls a hook without a result in every module that has it. */
#define MODULES_NOTIFY(name, ...)                                   \
        do {                                                        \
                MODULE_EACH (listener_)                             \
                        if (listener_->hooks.name)                  \
                                listener_->hooks.name(__VA_ARGS__); \
        } while (0)

/* Calls a hook in every module that has it, until one fails. Yields that error, or 0. */
#define MODULES_CHECK(name, ...)                                              \
        ({                                                                    \
                int verdict_ = 0;                                             \
                MODULE_EACH (checker_)                                        \
                        if (verdict_ >= 0 && checker_->hooks.name)            \
                                verdict_ = checker_->hooks.name(__VA_ARGS__); \
                verdict_ > 0 ? 0 : verdict_;                                  \
        })
