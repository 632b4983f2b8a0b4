/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects outdated guest configurations in a backup. The evidence comes from the running guests, the disks of other
 * guests, and the records of volume moves, both current and in the backup.
 */
#include "modules/config-backup/guests.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/record-kinds.h"
#include "wire/config/guestconf.h"
#include "wire/volname.h"

void present_guests_deinit(PresentGuests *now)
{
        inventory_deinit(&now->inventory);
        places_deinit(&now->places);
        answers_deinit(&now->move_states);
        *now = (PresentGuests) { 0 };
}

/*
 * Maps the disk paths of running guests to volumes, using the storage definitions in the backup. If storage.cfg is
 * lost, the nodes can report only the paths.
 */
static int locate_disks(Job *j, const Tar *backup, PresentGuests *now, struct storaged_error *err)
{
        const TarMember *storages = backup_find(backup, BACKUP_STORAGES);
        AUTO(locations_deinit) Locations found = { 0 };
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO(config_freep) Config *config = NULL;
        const Core *c = job_get_core(j);
        Inventory *v = &now->inventory;
        size_t next = 0;

        if (!storages)
                return 0;
        if (config_parse(c->schema, storages->data, storages->len, &config) < 0 ||
            places_collect_all(c, config, &now->places) < 0)
                return error_oom(err);
        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g)
                        if (!n->volid && n->path)
                                strlist_append(&paths, n->path);
        TRY(job_guest_locate_all(j, &(LocateQuery) { &now->places, &paths }, &found, err));
        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g) {
                        if (n->volid || !n->path)
                                continue;
                        strlist_deinit(&n->aliases);
                        n->aliases = found.items[next].aliases;
                        found.items[next].aliases = STRLIST_INIT;
                        n->volid = TAKE(found.items[next].volid);
                        next++;
                }
        return 0;
}

/*
 * Reads the current guests and volume moves from all nodes. If a node does not answer, the answers of the others are
 * still used.
 */
static int read_present(Job *j, const Tar *backup, PresentGuests *now, struct storaged_error *err)
{
        const InventoryQuery all = { INVENTORY_VISIBLE }, some = { INVENTORY_VISIBLE, .trusts_configs = true };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/moves" }, &now->move_states, &why);

        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_online && !m->is_local)
                        r = error_set(&why, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node),
                                      m->name);
        if (r >= 0)
                r = job_inventory(j, &all, &now->inventory, &why);
        if (r < 0) {
                (void) snprintf(now->unknown, sizeof(now->unknown), "%s", why.text);
                inventory_deinit(&now->inventory);
                (void) job_inventory(j, &some, &now->inventory, &why);
        }
        if (locate_disks(j, backup, now, &why) < 0)
                (void) snprintf(now->unknown, sizeof(now->unknown), "%s", why.text);
        now->is_read = true;
        return job_check_stop(j, err);
}

typedef struct Search {
        const Tar *backup;
        const PresentGuests *now;
        Guest *guest;
        StrBuf *ret;
} Search;

/* Returns 1 if the volume has a record of this `kind`, either in the backup or in the cluster now. */
static int has_record(const Core *c, const Tar *backup, const RecordKind *kind, const char *volid)
{
        AUTO(freep) char *path = NULL;

        TRY(record_path(&c->paths, kind, volid, &path));
        return backup_find(backup, path + strlen(c->paths.cluster) + 1) ? 1 : record_exists(&c->paths, kind, volid);
}

/*
 * Flags the guest's shared disks. Another guest may rightly use such a disk, so that does not show that the
 * configuration is outdated.
 */
static int flag_shared_disks(Core *c, void *data, struct storaged_error *err)
{
        const Search *s = data;

        (void) err;
        GUEST_EACH_DISK_REF (n, s->guest)
                n->is_shareable |= n->volid && has_record(c, s->backup, &shared_disk_record_kind, n->volid) > 0;
        return 0;
}

/*
 * Returns 1 if a move has marked the volume on the guest's node. Only that node counts, because the id of a local
 * volume means a different volume on each node.
 */
static int has_local_move_state(const Core *c, const Search *s, const char *volid)
{
        if (str_eq(s->guest->node, c->node))
                return record_exists(&c->paths, &local_volume_move_state_record_kind, volid);
        for (size_t i = 0; i < s->now->move_states.n; i++) {
                const NodeAnswer *answer = &s->now->move_states.items[i];

                JSON_EACH (move_state, answer->data)
                        if (str_eq(answer->node, s->guest->node) &&
                            volid_is_same(json_get_string(move_state, "volume"), volid))
                                return 1;
        }
        return 0;
}

static int find_move_state(Core *c, void *data, struct storaged_error *err)
{
        const Search *s = data;

        GUEST_EACH_DISK_REF (n, s->guest) {
                int r;

                if (!n->volid || n->role == DISK_REF_BACKING) /* a template never changes, so it is never outdated */
                        continue;
                r = has_record(c, s->backup, &volume_move_state_record_kind, n->volid);
                if (r == 0)
                        r = has_local_move_state(c, s, n->volid);
                if (r < 0)
                        return error_set(err, r, "can't read the mark of volume '%s': %s", n->volid, fs_strerror(r));
                if (r > 0) {
                        strbuf_addf(s->ret, "its volume '%s' has moved, or was being moved", n->volid);
                        break;
                }
        }
        return 0;
}

int job_find_outdated(Job *j, PresentGuests *now, const Tar *backup, const TarMember *m, GuestObjections *ret,
                      struct storaged_error *err)
{
        const char *node = strchr(m->name, '/') + 1;
        AUTO(guest_deinit) Guest then = { 0 };
        Search search = { backup, now, &then, &ret->evidence };
        int r;

        if (!now->is_read)
                TRY(read_present(j, backup, now, err));
        r = guestconf_read(m->data, m->len, &then);
        then.node = xstrndup(node, strcspn(node, "/"));
        then.vmid = strtoull(strrchr(m->name, '/') + 1, NULL, 10);
        if (r == -ENOMEM)
                return error_oom(err);
        if (r < 0) {
                strbuf_adds(&ret->evidence, "its disks can't be read from the backup");
                return 0;
        }
        if (*now->unknown)
                strbuf_addf(&ret->unknown, "it may be running elsewhere (%s): repeat the restore, or use --only nodes",
                            now->unknown);
        r = TRY(job_in_io_thread(j, flag_shared_disks, &search, err));
        if (restore_find_conflict(&then, &now->inventory, &now->places, ret))
                return r;
        return job_in_io_thread(j, find_move_state, &search, err);
}
