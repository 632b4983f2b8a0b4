/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stores, finds and removes the firmware state of snapshots; see firmware.h. */
#include "modules/snapshot/firmware.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/guest-domain/go-back.h"
#include "modules/guest-record/record-kinds.h"
#include "modules/guest/domain/domain.h"
#include "modules/snapshot/record-kinds.h"
#include "wire/json-literal.h"

/* The cluster directory holds 128 MiB, of which the guests' records may take 96. */
#define ALL_BYTES_MAX (16u << 20)
/* A state that was not stored within this time of its snapshot belongs to an earlier snapshot of that name. */
#define SAME_SNAPSHOT_S 3600

static char *make_name(const Guest *g, const char *snapshot)
{
        return xasprintf("%s@%s", g->uuid, snapshot);
}

typedef struct Sweep {
        const char *uuid;
        json_object *rows;
        uint64_t bytes;     /* of the records that stay */
        uint64_t new_bytes; /* of the record that is about to be written */
} Sweep;

static int add_size(const Paths *p, const char *name, Sweep *s)
{
        AUTO(freep) char *path = NULL;
        FsSeen seen;

        TRY(record_path(p, &snapshot_firmware_record_kind, name, &path));
        TRY(fs_look(path, &seen));
        s->bytes += seen.bytes;
        return 0;
}

static bool is_left_over(Core *c, const Sweep *s, const char *name)
{
        const char *snapshot = strchr(name, '@');
        AUTO(freep) char *uuid = xasprintf("%.*s", (int) strcspn(name, "@"), name), *domain = NULL;

        if (str_eq(uuid, s->uuid))
                return !snapshot || !json_find_row(s->rows, "name", snapshot + 1);
        domain = domain_find_name(c, uuid); /* outside a cluster, only HA's guests have a record */
        return !domain && record_exists(&c->paths, &domain_record_kind, uuid) == 0;
}

/* Adds up the states. With `removes`, first removes those of this guest's deleted snapshots and of deleted guests. */
static int sweep(Core *c, Sweep *s, bool removes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        s->bytes = 0;
        TRY(record_list_names(&c->paths, &snapshot_firmware_record_kind, &names, err));
        VEC_EACH (name, &names) {
                if (removes && is_left_over(c, s, *name))
                        TRY(record_remove(&c->paths, &snapshot_firmware_record_kind, *name, FENCE_NONE, err));
                else
                        (void) add_size(&c->paths, *name, s); /* it may just have been removed */
        }
        return 0;
}

static int make_room(Core *c, void *data, struct storaged_error *err)
{
        Sweep *s = data;

        TRY(sweep(c, s, false, err));
        if (s->bytes + s->new_bytes > ALL_BYTES_MAX)
                TRY(sweep(c, s, true, err));
        if (s->bytes + s->new_bytes > ALL_BYTES_MAX)
                return error_set(
                        err, -ENOSPC,
                        MSG(FIRMWARE_STATES_FULL,
                            "the UEFI variables and TPM states of all snapshots have used up their %u MiB in the "
                            "cluster directory: remove snapshots, or take those of single volumes"),
                        ALL_BYTES_MAX >> 20);
        return 0;
}

int job_snapshot_firmware_save(Job *j, const Guest *g, const char *snapshot, json_object *rows,
                               struct storaged_error *err)
{
        AUTO_JSON *firmware = NULL, *record = NULL;
        AUTO(freep) char *name = NULL;

        if (TRY(job_guest_read_firmware(j, g, &firmware, err)) == 0 || !firmware)
                return 0;
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        record = JSON_OBJECT(J_UINT("time", clock_usec(CLOCK_REALTIME) / USEC_PER_SEC),
                             J_VALUE("firmware", TAKE(firmware)));
        TRY(job_in_io_thread(j, make_room, &(Sweep) { g->uuid, rows, .new_bytes = strlen(json_text(record) ?: "") },
                             err));
        name = make_name(g, snapshot);
        return job_record_write(j, &snapshot_firmware_record_kind, name, record, NULL, err);
}

int job_snapshot_firmware_load(Job *j, const Guest *g, json_object *row, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *name = make_name(g, json_get_string(row, "name"));
        AUTO_JSON *record = NULL, *present = NULL;
        const int64_t taken_s = json_get_int(row, "ctime", 0);

        if (TRY(job_guest_read_firmware(j, g, &present, err)) == 0)
                return 0;
        TRY(job_record_read(j, &snapshot_firmware_record_kind, name, &record, err));
        if (record && (taken_s == 0 || llabs(taken_s - json_get_int(record, "time", 0)) <= SAME_SNAPSHOT_S)) {
                *ret = json_object_get(json_get(record, "firmware"));
                return 0;
        }
        job_log(j,
                "warning: this snapshot has only the disks of guest %s: its UEFI variables and TPM state stay as they "
                "are, so keep the recovery keys of encrypted disks at hand",
                g->id);
        return 0;
}

void job_snapshot_firmware_remove(Job *j, const Guest *g, const char *snapshot)
{
        AUTO(freep) char *name = g->uuid ? make_name(g, snapshot) : NULL;

        if (name && membership_is_quorate(job_get_core(j)->members))
                (void) job_record_remove(j, &snapshot_firmware_record_kind, name, NULL,
                                         &(struct storaged_error) STORAGED_ERROR_INIT);
}
