/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each node examines its own devices. Its daemon publishes the result in the cluster directory
 * (modules/san/vg/vg-stray.c), where the workers of the other nodes read it.
 */
#include "common-lvm/stray.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/extents.h"
#include "common-lvm/stray-record.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TRIES 5
#define SEQNO_KEY "\nseqno = "

DEFINE_CLEANUP(DIR *, closedir)

/* --- this node's devices */

typedef struct GroupScan {
        const Lvm *lvm;
        const ExtentMap *map;
        json_object *rows; /* the outdated devices, as in stray-record.h */
        bool has_doubts;   /* a device may become stray without a change of the metadata */
} GroupScan;

typedef struct DeviceScan {
        GroupScan *scan;
        const char *name, *uuid;
        json_object *row;
} DeviceScan;

static const char *find_pv_uuid(const Vg *vg, dev_t device)
{
        struct stat st;

        for (const VgPv *pv = vg->pvs; pv < vg->pvs + vg->n_pvs; pv++)
                if (stat(pv->device, &st) == 0 && S_ISBLK(st.st_mode) && st.st_rdev == device)
                        return pv->uuid;
        return NULL;
}

/* Adds a stray target to the device's row. A target on a copy of the LUN is not stray: it uses no space of the group.
 */
static int judge_target(void *userdata, const DmLinear *target)
{
        const DeviceScan *d = userdata;
        const ExtentRange range = { target->start, target->length, find_pv_uuid(&d->scan->lvm->state, target->device),
                                    target->offset };
        enum extent_verdict verdict;

        d->scan->has_doubts |= !range.pv_uuid;
        if (!range.pv_uuid)
                return 0;
        verdict = extent_map_judge(d->scan->map, d->uuid, &range);
        /* The unused end of a snapshot may be cut off while another node reads the snapshot. */
        if (verdict == EXTENTS_BEYOND && str_skip(d->name, "snap_"))
                return 0;
        if (verdict == EXTENTS_OWN || verdict == EXTENTS_UNKNOWN)
                return 0;
        stray_record_add_range(d->row, &range);
        if (verdict == EXTENTS_MOVING || extent_map_is_from_pvmove(d->scan->map))
                JSON_SET(d->row, J_BOOL01("pvmove", true));
        if (verdict != EXTENTS_NO_VOLUME)
                JSON_SET(d->row, J_UINT("seqno", extent_map_get_seqno(d->scan->map)));
        return 0;
}

/* LVM commits while a device is suspended, so only a device that is not suspended has to match the metadata. */
static int scan_device(void *userdata, const char *name, const DmDevice *d)
{
        GroupScan *s = userdata;
        AUTO_JSON *row = json_empty_object();
        DeviceScan device = { s, name, .row = row };
        bool is_outdated;
        int r;

        if (str_skip(name, LVM_PVMOVE_PREFIX) || !dm_is_of_vg(d, s->lvm->state.uuid, &device.uuid))
                return 0;
        r = dm_each_linear(s->lvm->vg, name, judge_target, &device);
        is_outdated = json_get(row, "ranges") != NULL;
        s->has_doubts |= r != 0 || is_outdated || d->is_suspended;
        if (!is_outdated || d->is_suspended)
                return 0;
        JSON_SET(row, J_STRING("lv", name), J_STRING("uuid", device.uuid), J_STRING("group", s->lvm->state.uuid),
                 J_IF(d->is_read_only, J_BOOL01("read-only", true)));
        json_array_append(s->rows, TAKE(row));
        return 0;
}

static uint64_t read_seqno(const VgPv *pv, const MdaState *state)
{
        AUTO(freep) char *text = NULL;
        const char *line = mda_read_text(pv->device, state, &text) == 0 ? strstr(text, SEQNO_KEY) : NULL;

        return line ? strtoull(line + strlen(SEQNO_KEY), NULL, 10) : 0;
}

/* Finds the newest copy of the metadata, as LVM does. The copies differ after a commit was interrupted. */
static const VgPv *find_metadata(const Vg *vg, MdaState *ret)
{
        const VgPv *newest = NULL;
        MdaState state;

        for (const VgPv *pv = vg->pvs; pv < vg->pvs + vg->n_pvs; pv++) {
                if (!pv->has_mda || pv->is_missing || mda_read(pv->device, &state) < 0)
                        continue;
                if (newest && (state.locations[0].checksum == ret->locations[0].checksum ||
                               read_seqno(pv, &state) <= read_seqno(newest, ret)))
                        continue;
                newest = pv;
                *ret = state;
        }
        return newest;
}

static bool has_changed(const VgPv *pv, const MdaState *before)
{
        MdaState now;

        return mda_read(pv->device, &now) < 0 || !mda_state_equal(before, &now);
}

/* `pv` and `state` come from find_metadata(). */
static int read_map(const Lvm *l, const VgPv *pv, const MdaState *state, ExtentMap **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        if (pv && mda_read_text(pv->device, state, &text) == 0)
                *ret = extent_map_parse(text);
        if (!*ret)
                return error_set(err, -EIO, "%s: cannot %s: %s", l->storage,
                                 ACTION_MSG(TO_READ_VG, "read its volume group"), strerror(EIO));
        return 0;
}

int stray_read_map(const Lvm *l, ExtentMap **ret, struct storaged_error *err)
{
        MdaState state = { 0 };
        const VgPv *pv = find_metadata(&l->state, &state);

        return read_map(l, pv, &state, ret, err);
}

/* Returns -EAGAIN if the metadata has changed meanwhile. */
static int scan_once(Lvm *l, json_object **ret, struct storaged_error *err)
{
        AUTO(extent_map_freep) ExtentMap *map = NULL;
        AUTO_JSON *rows = json_array();
        MdaState before = { 0 };
        const VgPv *pv = find_metadata(&l->state, &before);
        GroupScan s = { l, .rows = rows };

        if (pv && mda_state_equal(&before, &l->surveyed))
                return 0;
        TRY(read_map(l, pv, &before, &map, err));
        s.map = map;
        TRY(dm_each(l->vg, l->state.uuid, scan_device, &s, err));
        if (json_count_rows(rows) > 0 && has_changed(pv, &before))
                return -EAGAIN;
        if (!s.has_doubts)
                l->surveyed = before;
        *ret = TAKE(rows);
        return 0;
}

/* *ret gets a row for each outdated device, and may stay NULL if there is none. */
static int list_outdated(Lvm *l, json_object **ret, struct storaged_error *err)
{
        int r = dm_is_present() ? -EAGAIN : 0;

        dm_be_silent();
        for (int i = 0; r == -EAGAIN && i < TRIES; i++)
                r = scan_once(l, ret, err);
        if (r == -EAGAIN)
                return error_set(err, r, "%s: cannot %s: %s", l->storage,
                                 ACTION_MSG(TO_READ_VG, "read its volume group"), strerror(-r));
        return r;
}

int stray_is_outdated(Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO_JSON *outdated = NULL;

        TRY(list_outdated(l, &outdated, err));
        return json_find_row(outdated, "lv", name) != NULL;
}

int stray_list(Lvm *l, StrList *ret_open, StrList *ret_closed, json_object *ret_moves, struct storaged_error *err)
{
        AUTO(extent_map_freep) ExtentMap *map = NULL;
        AUTO_JSON *outdated = NULL, *writable = json_array();

        TRY(list_outdated(l, &outdated, err));
        JSON_EACH (row, outdated) {
                if (!lvm_is_in_use(l, json_get_string(row, "lv")))
                        continue;
                strlist_append(ret_open, json_get_string(row, "lv"));
                /* A reader leaves no data behind, but its device has to follow a pvmove. */
                if (!json_get(row, "read-only") || json_get(row, "pvmove"))
                        json_array_append(writable, json_object_get(row));
        }
        if (json_count_rows(writable) == 0 && !stray_record_exists(l))
                return 0;
        TRY(stray_read_map(l, &map, err));
        return stray_record_update(l, map, writable, ret_closed, ret_moves, err);
}

/* --- what the other nodes have published */

static bool names_volume(int dir, const char *file, const char *name)
{
        AUTO(closep) int fd = openat(dir, file, O_RDONLY | O_CLOEXEC);
        AUTO_JSON *record = fd < 0 ? NULL : json_object_from_fd(fd);

        return json_find_row(json_get(record, "stray"), "lv", name) != NULL;
}

/* Finds another node that has a stray device: for the LV `name`, or for any if that is NULL. */
static bool find_other_node(const Lvm *l, const char *name, char ret[static NAME_MAX + 1])
{
        AUTO(freep) char *path = xasprintf("%s" VG_STRAY_CLUSTER, l->host->root);
        AUTO(freep) char *prefix = xasprintf("%s@", l->vg);
        AUTO(closedirp) DIR *dir = l->is_shared ? opendir(path) : NULL;
        const struct dirent *e;

        while (dir && (e = readdir(dir))) {
                const char *node = str_skip(e->d_name, prefix);

                if (!node || !str_ends_with(node, ".json"))
                        continue;
                (void) snprintf(ret, NAME_MAX + 1, "%.*s", (int) (strlen(node) - strlen(".json")), node);
                if (!str_eq(ret, l->host->node) && (!name || names_volume(dirfd(dir), e->d_name, name)))
                        return true;
        }
        return false;
}

int stray_refuse_allocation(Lvm *l, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        char node[NAME_MAX + 1];

        TRY(stray_list(l, &names, &names, NULL, err));
        if (names.n > 0)
                return vg_record_refuse_stray(l->vg, l->host->node, err);
        return find_other_node(l, NULL, node) ? vg_record_refuse_stray(l->vg, node, err) : 0;
}

int stray_refuse_activation(Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList open = STRLIST_INIT, closed = STRLIST_INIT;
        char node[NAME_MAX + 1];

        if (stray_record_exists(l))
                TRY(stray_list(l, &open, &closed, NULL, err));
        if (strlist_has(&closed, name) && !strlist_has(&open, name))
                (void) snprintf(node, sizeof(node), "%s", l->host->node);
        else if (!find_other_node(l, name, node))
                return 0;
        return error_set(err, -EUCLEAN,
                         MSG(LACKS_DATA_NODE_WRITTEN_OUTSIDE,
                             "volume %s:%s lacks data that node '%s' has written outside it; run `pvesm doctor` there"),
                         l->storage, name, node);
}
