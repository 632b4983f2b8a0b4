/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The evidence is what runs, what other guests have, and the marks of moves, both present and in the backup. */
#include "core/backup/guests.h"

#include "cluster/membership.h"
#include "core/backup/rules.h"
#include "core/guest/places.h"
#include "wire/guestconf.h"

void present_guests_deinit(PresentGuests *now)
{
        inventory_deinit(&now->inventory);
        *now = (PresentGuests) { 0 };
}

/* Without storage.cfg, the nodes know only the paths of what runs. The backup's storages tell which volumes they are.
 */
static int locate_disks(Job *j, const Tar *backup, Inventory *v, struct storaged_error *err)
{
        const TarMember *storages = backup_find(backup, BACKUP_STORAGES);
        AUTO(locations_deinit) Locations found = { 0 };
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO(places_deinit) Places places = { 0 };
        AUTO(config_freep) Config *config = NULL;
        const Core *c = job_get_core(j);
        size_t next = 0;
        int r;

        if (!storages)
                return 0;
        r = config_parse(c->schema, storages->data, storages->len, &config) ?: places_collect_all(c, config, &places);
        INVENTORY_EACH (g, v)
                GUEST_EACH_NEED (n, g)
                        if (r >= 0 && !n->volid && n->path)
                                r = strlist_adds(&paths, n->path);
        r = r < 0 ? error_oom(err) : job_guest_locate_all(j, &(LocateQuery) { &places, &paths }, &found, err);
        INVENTORY_EACH (g, v)
                GUEST_EACH_NEED (n, g) {
                        if (r < 0 || n->volid || !n->path)
                                continue;
                        strlist_deinit(&n->aliases);
                        n->aliases = found.items[next].aliases;
                        found.items[next].aliases = STRLIST_INIT;
                        n->volid = TAKE(found.items[next].volid);
                        next++;
                }
        return r;
}

static int read_present(Job *j, const Tar *backup, PresentGuests *now, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_inventory(j, &(InventoryQuery) { INVENTORY_VISIBLE }, &now->inventory, &why)
                        ?: locate_disks(j, backup, &now->inventory, &why);
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);

        for (size_t i = 0; r >= 0 && i < n; i++)
                if (!members[i].is_online && !members[i].is_local)
                        r = error_set(&why, -EHOSTDOWN, "node '%s' is offline", members[i].name);
        if (r < 0)
                (void) snprintf(now->unknown, sizeof(now->unknown), "%s", why.text);
        now->is_read = true;
        return job_check_stop(j, err);
}

typedef struct MarkSearch {
        const Tar *backup;
        const Guest *guest;
        StrBuf *ret;
} MarkSearch;

static int find_mark(Core *c, void *data, struct storaged_error *err)
{
        const MarkSearch *s = data;

        GUEST_EACH_NEED (n, s->guest) {
                AUTO(freep) char *path = NULL;
                int r = n->volid ? record_path(&c->paths, RECORD_MARK, n->volid, &path) : -EINVAL;

                if (r == -ENOMEM)
                        return error_oom(err);
                if (r < 0)
                        continue;
                r = backup_find(s->backup, path + strlen(c->paths.cluster) + 1)
                            ? 1
                            : record_exists(&c->paths, RECORD_MARK, n->volid)
                                      ?: record_exists(&c->paths, RECORD_LOCAL_MARK, n->volid);
                if (r < 0)
                        return error_set(err, r, "can't read the mark of volume '%s': %s", n->volid, fs_strerror(r));
                if (r > 0) {
                        strbuf_addf(s->ret, "its volume '%s' has moved, or was being moved", n->volid);
                        break;
                }
        }
        return 0;
}

int job_find_outdated(Job *j, PresentGuests *now, const Tar *backup, const TarMember *m, StrBuf *ret,
                      struct storaged_error *err)
{
        const char *node = strchr(m->name, '/') + 1;
        AUTO(guest_deinit) Guest then = { 0 };
        int r = now->is_read ? 0 : read_present(j, backup, now, err);

        if (r < 0)
                return r;
        r = guestconf_read(m->data, m->len, &then) ?: str_printf(&then.node, "%.*s", (int) strcspn(node, "/"), node);
        then.vmid = strtoull(strrchr(m->name, '/') + 1, NULL, 10);
        if (r == -ENOMEM)
                return error_oom(err);
        if (r < 0)
                strbuf_adds(ret, "its disks can't be read from the backup");
        else if (!restore_find_conflict(&then, &now->inventory, ret))
                return job_aside(j, find_mark, &(MarkSearch) { backup, &then, ret }, err);
        return 0;
}
