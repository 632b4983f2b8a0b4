/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lvm-commands VG DEVICE: runs a worker's LVM code without the rest of a storage, which needs device-mapper. Executes
 * each line of stdin in this process, and answers with a line `CODE TEXT`: 0, or a negative errno and its message.
 *
 *   look            scans the group as for a listing; returns -ENODEV if devices are missing
 *   reach           starts the group's locks, as when the storage is activated
 *   snapshots NAME  lists the volume's snapshots in order, each with its parent: NEW<OLD
 *   repair          finishes interrupted snapshot changes, as when the storage is activated
 *   settle NAME     repairs one volume, as before it is activated
 *   name VMID       prints the next free name for a qcow2 volume of that guest
 *   spread MIB      prints where a thin disk with that step would begin
 *   state           scans the group, and prints its figures and volumes
 *   scans           prints how many commands of LVM have run
 *   wipe AT BYTES   wipes that range of DEVICE, as for a new volume
 *   anything else   runs as a command of LVM
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common-lvm/signatures.h"
#include "common-lvm/spread.h"
#include "lvm/layers/chain.h"
#include "wire/volname.h"

static const char *device;
static unsigned n_scans;

static void say(void *handle, int level, const char *fmt, ...)
{
        va_list ap;

        (void) handle;
        if (level == STORAGED_LOG_DEBUG) {
                n_scans += strstr(fmt, "running LVM") != NULL;
                return;
        }
        va_start(ap, fmt);
        (void) vfprintf(stderr, fmt, ap);
        va_end(ap);
}

static int add_name(void *userdata, const struct storaged_snapshot *row)
{
        struct storaged_error *names = userdata;
        size_t n = strlen(names->text);

        (void) snprintf(names->text + n, sizeof(names->text) - n, "%s%s<%s", n ? " " : "", row->name,
                        row->parent ? row->parent : "");
        return 0;
}

static int parse(void *handle, const char *volname, struct storaged_volname *ret, struct storaged_error *err)
{
        (void) handle;
        return volname_parse(STORAGED_NAMING_LVM, volname, ret, err);
}

/* Lists a volume's snapshots. Their names are returned as the text of `err`. */
static int list_snapshots(Lvm *l, const char *name, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        struct storaged_error names = STORAGED_ERROR_INIT;
        int r = parse(NULL, name, &vol, err);

        if (r == 0)
                r = lvm_list_snapshots(l, &vol, add_name, &names, err);
        if (r == 0)
                *err = names;
        return r;
}

static int repair(Lvm *l, struct storaged_error *err)
{
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        return r == 0 ? chain_repair(l, err) : r;
}

static int settle(Lvm *l, const char *name, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        int r = parse(NULL, name, &vol, err);

        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        return r == 0 ? chain_reconcile(l, &vol, true, err) : r;
}

static int next_name(void *handle, uint32_t vmid, const char *prefix, const char *const *used, size_t n_used, char *ret,
                     size_t ret_size, struct storaged_error *err)
{
        (void) handle;
        return volname_next_disk(vmid, prefix, "", used, n_used, ret, ret_size, err);
}

static int give_name(Lvm *l, const char *vmid, struct storaged_error *err)
{
        char name[LVM_NAME_MAX];
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_new_name(l, (uint32_t) strtoul(vmid, NULL, 10), STORAGED_FORMAT_QCOW2, NULL, name, err);
        return r == 0 ? error_set(err, 0, "%s", name) : r;
}

static int give_extents(Lvm *l, const char *step, struct storaged_error *err)
{
        char where[PATH_MAX];
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r < 0)
                return r;
        l->thin_step = strtoull(step, NULL, 10) << 20;
        spread_choose(l, 2 * l->thin_step, where);
        return error_set(err, 0, "%s", where);
}

static int give_state(Lvm *l, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        const Vg *v = &l->state;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r < 0)
                return r;
        strbuf_addf(&text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, v->seqno, v->bytes, v->free, v->mda_free);
        for (const VgLv *lv = v->lvs; lv < v->lvs + v->n_lvs; lv++)
                strbuf_addf(&text, " %s:%s:%" PRIu64 ":%s:%s:%d:%d", lv->name, lv->uuid, lv->bytes, lv->layout,
                            lv->tags, lv->is_skipped, lv->is_autoactivated);
        return error_set(err, 0, "%s", text.data);
}

static int run(Lvm *l, const char *line, struct storaged_error *err)
{
        uint64_t at, bytes;

        if (sscanf(line, "wipe %" SCNu64 " %" SCNu64, &at, &bytes) == 2)
                return signatures_wipe(device, at, bytes);
        if (strcmp(line, "state") == 0)
                return give_state(l, err);
        if (strcmp(line, "scans") == 0)
                return error_set(err, 0, "%u", n_scans);
        if (strcmp(line, "look") == 0) {
                int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

                return r == 0 && l->state.n_missing > 0 ? error_set(err, -ENODEV, "devices are missing") : r;
        }
        if (strcmp(line, "reach") == 0)
                return lvm_cmd_start_locks(&l->cmd, l->vg, 60, err);
        if (strcmp(line, "repair") == 0)
                return repair(l, err);
        if (strncmp(line, "settle ", 7) == 0)
                return settle(l, line + 7, err);
        if (strncmp(line, "spread ", 7) == 0)
                return give_extents(l, line + 7, err);
        if (strncmp(line, "name ", 5) == 0)
                return give_name(l, line + 5, err);
        if (strncmp(line, "snapshots ", 10) == 0)
                return list_snapshots(l, line + 10, err);
        return lvm_cmd(&l->cmd, "do that", err, "%s", line);
}

/* No other process uses the group. */
static int lock(void *handle, bool take, struct storaged_error *err)
{
        (void) handle, (void) take, (void) err;
        return 0;
}

int main(int argc, char **argv)
{
        const struct storaged_host host = { .size = sizeof(host),
                                            .node = "n1",
                                            .root = "",
                                            .log = say,
                                            .lock = lock,
                                            .parse_volname = parse,
                                            .next_disk_name = next_name };
        Lvm l = { .host = &host,
                  .storage = argv[1],
                  .vg = argv[1],
                  .cmd = { .vg = argv[1], .group = argv[1], .what = argv[1], .pin.host = &host } };
        char line[1024];

        if (argc != 3 || lvm_cmd_limit(&l.cmd, (const char *const *) argv + 2, 1) < 0)
                return 2;
        device = argv[2];
        while (fgets(line, sizeof(line), stdin)) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                int r;

                line[strcspn(line, "\n")] = '\0';
                r = run(&l, line, &err);
                printf("%d %s\n", r, err.text);
                (void) fflush(stdout);
        }
        vg_deinit(&l.state);
        lvm_cmd_deinit(&l.cmd);
        return EXIT_SUCCESS;
}
