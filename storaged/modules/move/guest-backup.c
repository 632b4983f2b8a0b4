/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/guest-backup.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/module.h"
#include "modules/move/parts.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"

bool source_is_guest_backup(const Source *s)
{
        return s->name.content == STORAGED_CONTENT_BACKUP && guest_backup_name_parse(s->volid, NULL);
}

static char *name_target(const Source *source, const MovePlan *plan)
{
        return xasprintf("%s%s", plan->storage, strchr(source->volid, ':'));
}

static int fail_without_module(struct storaged_error *err)
{
        return error_set(err, -EOPNOTSUPP, MSG(NO_GUEST_BACKUP_MODULE, "this storaged lacks the module guest-backup"));
}

int backup_move_measure(Job *j, const Source *source, MovePlan *plan, struct storaged_error *err)
{
        AUTO(freep) char *to = name_target(source, plan);
        AUTO_JSON *files = NULL;

        TRY(MODULE_CALL(measure_guest_backup, fail_without_module(err), j, source->volid, to, &files, err));
        plan->needed = 0;
        plan->layers = json_empty_object();
        json_object_object_foreach (files, file, bytes) {
                char writer[GUEST_BACKUP_NAME_SIZE];

                plan->needed += json_object_get_uint64(bytes);
                if (guest_backup_parse_layer(file, writer))
                        JSON_SET(plan->layers, J_COPY(file, files));
        }
        plan->size = plan->needed;
        return 0;
}

int backup_move_adopt_target(Job *j, const BackupMove *b, struct storaged_error *err)
{
        return target_adopt(j, b->move, b->disk, b->to, err);
}

void backup_move_report_progress(const Job *j, const BackupMove *b, uint64_t done, uint64_t total)
{
        move_report_progress(j, b->move, done, total);
}

int backup_move_copy(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        AUTO(freep) char *to = name_target(&d->source, &d->plan);
        const BackupMove b = { d->from, to, m->limit, m->spec->skip_verify, m, d };

        move_begin_pass(j, m, PHASE_COPY, d->share);
        const int r = MODULE_CALL(copy_guest_backup, fail_without_module(err), j, &b, err);
        move_finish_pass(m);
        return r;
}

static int free_backup(Job *j, void *volid, struct storaged_error *err)
{
        return MODULE_CALL(free_guest_backup, fail_without_module(err), j, volid, err);
}

int backup_move_free(Job *j, const char *volid, struct storaged_error *err)
{
        return move_run_as_part(j, free_backup, (void *) volid, err);
}
