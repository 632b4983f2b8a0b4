/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts about a volume that its plan is made from. */
#include "modules/move/source.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-domain/chain.h"
#include "modules/guest/guest.h"
#include "modules/guest/overlays.h"
#include "modules/guest/places.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

/* --- parsing the answers of the core and of the module `guest` */

void volume_name_read(json_object *o, VolumeName *ret)
{
        AUTO_JSON *old = ret->json;

        *ret = (VolumeName) { .json = json_object_get(o),
                              .storage = json_get_string(o, "storage"),
                              .basename = json_get_string(o, "basename"),
                              .content = content_from_string(json_get_string(o, "vtype") ?: ""),
                              .vmid = (uint32_t) json_get_uint(o, "vmid", 0),
                              .is_template = json_get_bool(o, "isBase", false) };
}

void volume_stat_read(json_object *o, VolumeStat *ret)
{
        AUTO_JSON *old = ret->json;

        *ret = (VolumeStat) { .json = json_object_get(o),
                              .format = json_get_string(o, "format"),
                              .path = json_get_string(o, "path"),
                              .parent = json_get_string(o, "parent"),
                              .notes = json_get_string(o, "notes"),
                              .size = json_get_uint(o, "size", json_get_uint(o, "approximate-size", 0)),
                              .used = json_get_uint(o, "used", 0),
                              .file_size = json_get_uint(o, "file-size", 0),
                              .chain_used = json_get_uint(o, "chain-used", 0),
                              .thin_used = json_get_uint(json_get(o, "space"), "used", 0),
                              .cluster_size = json_get_uint(o, "cluster-size", 0),
                              .is_thin = json_get(o, "space"),
                              .ctime = json_get_int(o, "ctime", 0),
                              .has_size = json_get(o, "size"),
                              .has_used = json_get(o, "used"),
                              .is_protected = json_get_bool(o, "protected", false),
                              .is_encrypted = json_get(o, "image-encrypted"),
                              .has_data_file = json_get(o, "data-file"),
                              .has_bitmaps = json_get(o, "bitmaps"),
                              .has_inner_snapshots = json_get(o, "inner-snapshots") };
}

int guest_use_read(json_object *o, GuestUse *ret)
{
        json_object *formats = json_get(o, "formats"), *followers = json_get(o, "followers");
        AUTO(guest_use_deinit) GuestUse old = *ret;

        *ret = (GuestUse) { .json = json_object_get(o),
                            .guest.owner = GUEST_NONE, /* the default, if this release does not know the owner */
                            .has_disk = json_get(o, "disk"),
                            .needs_file = json_get(o, "needs_file"),
                            .rules_out_chains = json_get(o, "no_chains"),
                            .is_in_snapshot = json_get(o, "is_in_snapshot"),
                            .has_formats = formats };
        for (size_t i = 0; i < json_count_rows(formats); i++)
                ret->formats |= format_from_string(json_object_get_string(json_get_row(formats, i)) ?: "");
        TRY(guest_from_json(o, &ret->guest));
        if (ret->has_disk)
                TRY(disk_ref_from_json(json_get(o, "disk"), &ret->disk));
        for (size_t i = 0; i < json_count_rows(followers); i++) {
                VEC_APPEND(&ret->followers, (GuestUse) { 0 });
                TRY(guest_use_read(json_get_row(followers, i), &ret->followers.items[i]));
        }
        return 0;
}

void volume_stat_deinit(VolumeStat *s)
{
        volume_stat_read(NULL, s);
}

void guest_use_deinit(GuestUse *u)
{
        for (size_t i = 0; i < u->followers.n; i++)
                guest_use_deinit(&u->followers.items[i]);
        VEC_DEINIT(&u->followers);
        disk_ref_deinit(&u->disk);
        guest_deinit(&u->guest);
        json_object_put(TAKE(u->json));
}

int move_stat(Job *j, const char *volid, VolumeStat *ret, struct storaged_error *err)
{
        AUTO_JSON *row = NULL;
        int r;

        if (path_is_local(volid))
                return move_file_stat(j, volid, ret, err);
        r = move_call(j, VOLUME_STAT, volid, json_empty_object(), &row, err);
        volume_stat_read(row, ret);
        return r;
}

int move_find_use(Job *j, const char *volid, GuestUse *ret, struct storaged_error *err)
{
        AUTO_JSON *use = NULL;

        if (path_is_local(volid))
                return move_file_find_use(j, volid, ret, err);
        TRY(job_guest_find(j, volid, &use, err));
        return guest_use_read(use, ret) < 0 ? error_oom(err) : 0;
}

/* --- reading the source volume's snapshots, lease holder and guest */

void source_deinit(Source *s)
{
        free(s->volid);
        json_object_put(s->name.json);
        volume_stat_deinit(&s->stat);
        volume_move_state_deinit(&s->move_state);
        guest_use_deinit(&s->use);
        free(s->problem);
        free(s->holder);
        free(s->overlay);
        strlist_deinit(&s->snapshots);
        free(s->base);
        *s = (Source) { 0 };
}

bool source_is_image(const Source *s)
{
        return s->name.content & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR);
}

bool source_needs_lease(const Source *s)
{
        return source_is_image(s) && !s->name.is_template && !path_is_local(s->volid);
}

static int read_snapshots(Job *j, Source *s, StrList *names, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        int r;

        if (!source_is_image(s))
                return 0;
        r = move_call(j, VOLUME_LIST_SNAPSHOTS, s->volid, json_empty_object(), &rows, err);
        if (r < 0)
                return r == -EOPNOTSUPP ? 0 : r;
        JSON_EACH (row, rows) {
                strlist_append(names, json_get_string(row, "name") ?: "");
                s->has_vmstate |= json_get(row, "vmstate") != NULL;
                s->largest_snapshot = MAX(s->largest_snapshot, json_get_uint(row, "size", 0));
        }
        return 0;
}

int source_read_holder(Job *j, Source *s, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        free(TAKE(s->holder));
        TRY(move_call(j, VOLUME_HOLDERS, s->volid, json_empty_object(), &rows, err));
        JSON_EACH (row, rows) {
                const char *node = json_get_string(row, "node");

                if (!node || !str_eq(json_get_string(row, "what"), "lease"))
                        continue;
                /* During a migration, two nodes have the lease. The remote node then counts as the holder. */
                if (!s->holder || !str_eq(node, job_get_core(j)->node))
                        str_assign(&s->holder, node);
        }
        return 0;
}

static bool are_equal(const StrList *a, const StrList *b)
{
        for (size_t i = 0; a->n == b->n && i < a->n; i++)
                if (!str_eq(a->items[i], b->items[i]))
                        return false;
        return a->n == b->n;
}

int source_check_unchanged(Job *j, Source *s, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList snapshots = STRLIST_INIT;
        AUTO(volume_stat_deinit) VolumeStat now = { 0 };
        bool is_resized;

        /*
         * Skip the check for a file that is not a volume. Its snapshots are not copied, and a change is detected by its
         * ctime when the guest is switched to the copy.
         */
        if (path_is_local(s->volid))
                return 0;
        TRY(read_snapshots(j, s, &snapshots, err));
        TRY(move_stat(j, s->volid, &now, err));
        is_resized = s->stat.has_size && s->stat.size != (now.has_size ? now.size : 0);
        if (!are_equal(&snapshots, &s->snapshots) || now.has_inner_snapshots != s->stat.has_inner_snapshots ||
            is_resized)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_CHANGED_SINCE_MOVE_PLANNED,
                                     "volume '%s' has changed since its move was planned: repeat the move"),
                                 s->volid);
        volume_stat_read(now.json, &s->stat);
        return 0;
}

static int read_use(const Inventory *guests, Source *s, struct storaged_error *err)
{
        const DiskRef *overlay = overlays_get(guests, s->volid);
        AUTO_JSON *use = NULL;
        int r;

        str_assign(&s->overlay, overlay ? overlay->slot : NULL);
        r = guest_find_use(guests, s->volid, &use, err);
        if (r == -EBUSY) {
                str_assign(&s->problem, err->text);
                return 0;
        }
        TRY(r);
        if (guest_use_read(use, &s->use) < 0)
                return error_oom(err);
        s->is_in_guest_snapshot = s->use.is_in_snapshot && s->snapshots.n > 0;
        return 0;
}

int source_read_listed_layers(Job *j, Source *s, struct storaged_error *err)
{
        const Guest *g = &s->use.guest;
        AUTO(disk_chain_deinit) DiskChain chain = { 0 };

        if (!s->use.disk.has_fixed_chain || g->is_running || !str_eq(g->node, job_get_core(j)->node))
                return 0;
        TRY(job_disk_chain_read(j, g, s->use.disk.slot, &chain, err));
        if (chain.origin == CHAIN_LISTED && chain.lists_backing && !s->problem)
                s->problem = xasprintf(MSG(ONLY_RUNNING_GUEST_KNOWS_BACKING,
                                           "only the running guest knows the backing files "
                                           "of %s: start it, then repeat the move"),
                                       s->volid);
        return 0;
}

static int read_base(Job *j, Source *s, struct storaged_error *err)
{
        const char *name = s->name.basename, *at = name ? strstr(strchr(s->volid, ':'), name) : NULL;
        AUTO(freep) char *base = NULL;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };

        if (!at)
                return 0;
        base = xstrndup(s->volid, (size_t) (at - s->volid) + strlen(name));
        TRY(move_states_read(j, base, &move_state, err));
        s->has_base_used = move_stat(j, base, &stat, err) >= 0;
        s->base_used = stat.used;
        if (move_state.state != MOVE_PHASE_MOVED || move_state.has_lost_copy)
                return 0;
        if (move_state.to && move_do(j, VOLUME_STAT, move_state.to, err) >= 0)
                str_assign(&s->base, move_state.to);
        return 0;
}

/* Finds out whether the source is a symbolic link. A storage lists such a link as a file that takes no space. */
static int read_link(Job *j, Source *s, struct storaged_error *err)
{
        if (!source_is_image(s) && s->stat.used == 0)
                s->is_link = TRY(job_is_link(j, s->volid, err)) > 0;
        return 0;
}

static int read_name(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        if (!volume_is_lease_only(job_get_core(j), volid))
                return volume_info(job_get_core(j), volid, ret, err);
        *ret = JSON_OBJECT(J_STRING("storage", storage), J_STRING("vtype", "images"));
        return 0;
}

/*
 * Chooses the VMID for an image whose name was chosen by hand and has none: the image gets the VMID of its guest's
 * other disks. Such an image can't move if it has no guest, because it may belong to another application, whose writes
 * storaged would not see.
 */
static void complete_named_by_hand(Job *j, const Inventory *guests, Source *s)
{
        if (s->use.guest.owner == GUEST_NONE && !s->problem)
                str_assign(&s->problem,
                           MSG(NO_GUEST_HAS, "no guest has it: give it a volume's name with `rbd rename`"));
        else
                source_give_vmid(s, move_find_vmid(job_get_core(j), guests, s->volid));
}

int source_read(Job *j, const Inventory *guests, const char *volid, Source *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory own = { 0 };
        AUTO_JSON *name = NULL;

        if (path_is_local(volid))
                return move_file_read(j, volid, ret, err);
        *ret = (Source) { .use.guest.owner = GUEST_NONE };
        TRY(read_name(j, volid, &name, err));
        volume_name_read(name, &ret->name);
        ret->volid = xstrdup(volid);

        TRY(move_stat(j, volid, &ret->stat, err));
        TRY(move_states_read(j, volid, &ret->move_state, err));
        if (ret->move_state.state == MOVE_PHASE_MOVED)
                ret->copy = job_old_volume_find_copy(j, &ret->move_state);
        TRY(read_snapshots(j, ret, &ret->snapshots, err));
        if (source_needs_lease(ret))
                TRY(source_read_holder(j, ret, err));
        if (ret->move_state.state == MOVE_PHASE_NONE) {
                if (!guests)
                        TRY(job_guests_for_moves(j, NULL, volid, &own, err));
                TRY(read_use(guests ?: &own, ret, err));
                TRY(source_read_listed_layers(j, ret, err));
        }
        if (volume_is_lease_only(job_get_core(j), volid))
                complete_named_by_hand(j, guests ?: &own, ret);
        TRY(read_base(j, ret, err));
        return read_link(j, ret, err);
}

void source_give_vmid(Source *s, uint32_t vmid)
{
        const bool has_vmid = s->name.vmid > 0 || s->use.guest.vmid > 0;

        if (vmid == 0 || !source_is_image(s) || has_vmid)
                return;
        s->name.vmid = vmid;
        /* Store the VMID in the JSON too, because the move's journal and the permission check read it from there. */
        JSON_SET(s->name.json, J_UINT("vmid", vmid));
}

int source_read_requested(Job *j, const MoveSpec *spec, const char *volid, Source *ret, struct storaged_error *err)
{
        const MoveImage *image = move_images_find(spec->images, volid);
        AUTO_JSON *name = NULL, *stat = NULL;

        if (!image)
                return source_read(j, spec->guests, volid, ret, err);
        name = JSON_OBJECT(J_STRING("storage", ""), J_STRING("vtype", "images"), J_UINT("vmid", image->vmid));
        stat = JSON_OBJECT(J_STRING("path", image->qemu_name), J_STRING("format", image->format),
                           J_UINT("size", image->size), J_UINT("used", image->used));
        *ret = (Source) { .volid = xstrdup(volid), .use.guest.owner = GUEST_NONE };
        /* A raw disk stays raw, also on a thin storage, because nobody knows whether its guest can use a thin disk. */
        ret->use.has_formats = !spec->format && str_eq(image->format, "raw");
        volume_name_read(name, &ret->name);
        volume_stat_read(stat, &ret->stat);
        return 0;
}
