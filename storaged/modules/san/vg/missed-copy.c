/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Looks for regular files where the devices of logical volumes belong; see missed-copy.h. */
#include "modules/san/vg/missed-copy.h"

#include <dirent.h>

#include "base/alloc.h"
#include "base/message.h"
#include "core/config/config.h"
#include "core/core.h"

static void report_files_in(Problems *list, const char *directory)
{
        DIR *dir = opendir(directory);
        const struct dirent *entry;

        if (!dir)
                return;
        while ((entry = readdir(dir))) {
                if (entry->d_type != DT_REG)
                        continue;
                AUTO(freep) char *path = xasprintf("%s/%s", directory, entry->d_name);
                const Problem p = { "COPY_MISSED_DISK", SEVERITY_ERROR,
                                    .remedy = MSG(SAVE_MISSED_COPY,
                                                  "don't start its guest on another node: move the file to a disk, "
                                                  "run `pvesm activate` for the volume, and repeat the copy"),
                                    .alarm = { .name = "missed-copy",
                                               .detail = problem_text(list, "%s", path),
                                               .is_immediate = true } };

                problem_add(list, &p,
                            MSG(FILE_IN_PLACE_OF_DEVICE, "%s is a file in memory, with a copy that has never reached "
                                                         "the disk, because the volume was not active"),
                            path);
        }
        (void) closedir(dir);
}

void problems_of_missed_copies(Problems *list)
{
        AUTO(strlist_deinit) StrList groups = STRLIST_INIT;
        const Core *c = list->core;

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const char *group = storage_config_get(c->config->storages[i], "vgname");

                if (group && !strlist_has(&groups, group))
                        strlist_append(&groups, group);
        }
        if (groups.n > 0)
                strlist_append(&groups, "mapper");
        VEC_EACH (group, &groups) {
                AUTO(freep) char *directory = xasprintf("/dev/%s", *group);

                report_files_in(list, directory);
        }
}
