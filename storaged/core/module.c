/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registry of modules. It is filled before the daemon starts, and is only read afterwards, so threads may use it.
 * The lists are static arrays, whose unused entries mark their ends.
 */
#include "core/module.h"

#include <assert.h>
#include <sys/param.h>

#include "base/macro.h"
#include "core/problem/doctor.h"
#include "core/problem/problem.h"

#define ENTRIES_MAX 256

#define REGISTRY_LIST(T)                  \
        struct {                          \
                T items[ENTRIES_MAX + 1]; \
                size_t n;                 \
        }

#define REGISTRY_ADD(list, item)                   \
        do {                                       \
                assert((list).n < ENTRIES_MAX);    \
                (list).items[(list).n++] = (item); \
        } while (0)

static struct {
        REGISTRY_LIST(const Module *) modules;
        REGISTRY_LIST(const struct Route *) routes;
        REGISTRY_LIST(const struct BackgroundTask *) background_tasks;
        REGISTRY_LIST(const struct RecordKind *) records;
        REGISTRY_LIST(ProblemCheck) problem_checks;
        REGISTRY_LIST(DoctorCheck) doctor_checks;
        size_t states_size;
} registry;

static const Module *find_module(const Module *const *modules, const char *name)
{
        while (*modules && !str_eq((*modules)->name, name))
                modules++;
        return *modules;
}

/* Assigns a module's state struct an offset in Core.module_states, unless it already has one. */
static void place_state(ModuleState *state)
{
        if (state->end > 0)
                return;
        state->end = roundup(registry.states_size, sizeof(max_align_t)) + state->size;
        assert(state->end <= MODULE_STATES_SIZE);
        registry.states_size = state->end;
}

static void add_entries(const Module *module)
{
        for (size_t i = 0; module->routes && module->routes[i]; i++)
                REGISTRY_ADD(registry.routes, module->routes[i]);
        for (size_t i = 0; module->background_tasks && module->background_tasks[i]; i++)
                REGISTRY_ADD(registry.background_tasks, module->background_tasks[i]);
        for (size_t i = 0; module->records && module->records[i]; i++)
                REGISTRY_ADD(registry.records, module->records[i]);
        for (const ProblemCheck *check = module->problem_checks; check && check->name; check++)
                REGISTRY_ADD(registry.problem_checks, *check);
        for (const DoctorCheck *check = module->doctor_checks; check && check->name; check++)
                REGISTRY_ADD(registry.doctor_checks, *check);
        if (module->state)
                place_state(module->state);
}

/*
 * Registers a module after the modules that it depends on. tools/check-layers ensures that there are no dependency
 * cycles.
 */
static void add_module(const Module *const *candidates, const char *name)
{
        const Module *module = find_module(candidates, name);

        if (find_module(registry.modules.items, name))
                return;
        assert(module);
        for (size_t i = 0; module->needs && module->needs[i]; i++)
                add_module(candidates, module->needs[i]);
        REGISTRY_ADD(registry.modules, module);
        add_entries(module);
}

static int compare_problem_checks(const void *a, const void *b)
{
        return ((const ProblemCheck *) a)->order - ((const ProblemCheck *) b)->order;
}

static int compare_doctor_checks(const void *a, const void *b)
{
        return ((const DoctorCheck *) a)->order - ((const DoctorCheck *) b)->order;
}

void modules_register(const Module *const *modules)
{
        for (size_t i = 0; modules[i]; i++)
                add_module(modules, modules[i]->name);
        qsort(registry.problem_checks.items, registry.problem_checks.n, sizeof(ProblemCheck), compare_problem_checks);
        qsort(registry.doctor_checks.items, registry.doctor_checks.n, sizeof(DoctorCheck), compare_doctor_checks);
}

const Module *const *modules_get_all(void)
{
        return registry.modules.items;
}

size_t modules_count(void)
{
        return registry.modules.n;
}

const struct Route *const *modules_get_routes(void)
{
        return registry.routes.items;
}

const struct BackgroundTask *const *modules_get_background_tasks(void)
{
        return registry.background_tasks.items;
}

const struct RecordKind *const *modules_get_records(void)
{
        /*
         * The modules must be registered by now. Otherwise none of storaged's state files would be recognized as such.
         */
        assert(registry.records.n > 0);
        return registry.records.items;
}

const ProblemCheck *modules_get_problem_checks(void)
{
        return registry.problem_checks.items;
}

const DoctorCheck *modules_get_doctor_checks(void)
{
        return registry.doctor_checks.items;
}

void *module_get_state(const Core *c, ModuleState *state)
{
        place_state(state); /* allocate the offset now, because unit tests need not register the module */
        return (char *) c->module_states + state->end - state->size;
}
