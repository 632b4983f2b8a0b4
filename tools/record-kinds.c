/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives scripts access to the daemon's table of record kinds.
 *
 *   record-kinds                 prints a line for each kind, with tabs between the columns
 *   record-kinds NUMBER FILE...  reads the files as records of the kind in that line, counted from 0
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/job/record.h"
#include "modules/modules.h"

static void print_kind(const RecordKind *kind, const char *owner)
{
        static const char *const places[] = {
                [RECORD_IN_CLUSTER] = "etc/pve",
                [RECORD_ON_NODE] = "var/lib/storaged",
                [RECORD_IN_RUN] = "run/storaged",
        };
        static const char *const restored[] = {
                [RESTORE_NEVER] = "no",
                [RESTORE_MISSING] = "if missing",
                [RESTORE_WITH_STORAGE] = "with its storage",
                [RESTORE_MISSING_OR_NAMED] = "if missing or named",
                [RESTORE_NAMED] = "if named",
                [RESTORE_ALWAYS] = "yes",
        };
        static const char *const settled[] = {
                [0] = "",
                [SETTLED_BY_OTHERS] = "the other nodes",
                [SETTLED_BY_ANY_NODE] = "any node",
                [SETTLED_ON_RETURN] = "the node, on its return",
                [SETTLED_BY_COMMAND] = "a command",
        };

        printf("%s/%s\t%s\t%s\t", places[kind->place], kind->path, kind->about ?: "", owner);
        printf("%s", kind->flags & RECORD_OPAQUE ? "its own" : "JSON");
        if (kind->version > 0)
                printf(", version %u", kind->version);
        printf("\t%s\t", kind->since ?: "");
        printf("%s\t%s\t", restored[kind->restore], kind->decision ?: "");
        printf("%s\t%s\n", settled[kind->settlement.by], kind->settlement.how ?: "");
}

static bool can_read(const RecordKind *kind, const char *path)
{
        json_object *record = NULL;
        int r = record_load_file(kind, path, &record);

        if (r < 0)
                fprintf(stderr, "%s: %s\n", path, strerror(-r));
        json_object_put(record);
        return r >= 0;
}

int main(int argc, char **argv)
{
        const RecordKind *const *kind;

        modules_register_all();
        if (argc == 1) {
                MODULE_EACH (module)
                        for (kind = module->records; kind && *kind; kind++)
                                print_kind(*kind, module->name);
                return EXIT_SUCCESS;
        }
        kind = modules_get_records();
        for (unsigned long number = strtoul(argv[1], NULL, 10); *kind && number > 0; number--)
                kind++;
        if (!*kind) {
                fprintf(stderr, "there is no kind %s\n", argv[1]);
                return EXIT_FAILURE;
        }
        for (int i = 2; i < argc; i++)
                if (!can_read(*kind, argv[i]))
                        return EXIT_FAILURE;
        return EXIT_SUCCESS;
}
