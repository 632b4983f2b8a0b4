/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ensures that only one client uses an image. The lease in the cluster directory says which node may; here we check the
 * image itself. A client that has it open for writing is a watcher, known by its address, and holds its lock. A client
 * that died remains a watcher for 30 s, so we wait a little, and then report whom we saw.
 *
 * A guest's QEMU is a client of its own, and opens the image after the activation. So for fencing we record this node's
 * address, by which all its clients can be fenced, and those of its clients that have the image open at that time: none
 * at the first activation, and QEMU if the volume is activated again while the guest runs, as the libvirt hook does.
 */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "base/message.h"
#include "common-ceph/ceph-fence.h"
#include "common-ceph/ceph-mon.h"
#include "rbd/krbd.h"
#include "rbd/watchers.h"

#define PAUSE_FIRST_MS 50
#define PAUSE_TOTAL_MS 3000 /* then report who was seen */

/* Reads the watchers, and this node's address into `ip`. */
static int look(RbdStore *s, rbd_image_t image, const char *name, Watchers *w, char ip[static CEPH_ADDRESS_MAX],
                STORAGED_ERR)
{
        int r = ceph_own_address(&s->cluster, ip, err);

        if (r < 0)
                return r;
        r = watchers_read(s->io, image, w);
        return r < 0 ? image_fail(s, r, "list the watchers of", name, err) : 0;
}

static int find_writers(RbdStore *s, rbd_image_t image, const char *name, Watchers *w, STORAGED_ERR)
{
        int r = watchers_read_writers(s->io, image, w);

        return r < 0 ? image_fail(s, r, "list the writers of", name, err) : 0;
}

static bool is_at(const rbd_image_watcher_t *w, const char *ip)
{
        char its[CEPH_ADDRESS_MAX];

        return ceph_address_ip(w->addr, its) >= 0 && strcmp(its, ip) == 0;
}

/* The first watcher on this node (`here`), or on another; NULL: none. */
static const char *find_client(const Watchers *w, const char *ip, bool here)
{
        for (size_t i = 0; i < w->n; i++)
                if (is_at(&w->items[i], ip) == here)
                        return w->items[i].addr;
        return NULL;
}

static int pause_ms(RbdStore *s, unsigned ms)
{
        struct timespec t = { ms / 1000, (long) (ms % 1000) * 1000000 };

        (void) nanosleep(&t, NULL);
        ceph_watch_again(&s->cluster.watch);
        return s->cluster.host->progress(s->cluster.host->handle, 0, 0);
}

/* Waits, with growing pauses, until no client on this node, or on other nodes, writes to it. */
static int wait_unused(RbdStore *s, rbd_image_t image, const char *name, bool here, STORAGED_ERR)
{
        unsigned waited = 0, pause = PAUSE_FIRST_MS;

        for (;;) {
                AUTO(image_closep) rbd_image_t again = NULL;
                AUTO(watchers_deinit) Watchers w = { 0 };
                char ip[CEPH_ADDRESS_MAX];
                const char *found;
                int r = ceph_own_address(&s->cluster, ip, err);

                if (r >= 0 && waited > 0) /* the lock may have moved */
                        r = image_open(s, name, NULL, IMAGE_READ, &again, err);
                if (r >= 0)
                        r = find_writers(s, again ?: image, name, &w, err);
                if (r < 0)
                        return r;
                found = find_client(&w, ip, here);
                if (!found)
                        return 0;
                if (waited >= PAUSE_TOTAL_MS)
                        return error_set(err, -EBUSY,
                                         "storage '%s': " MSG(CLIENT_HAS_VOLUME_OPEN,
                                                              "client %s%s has volume '%s' open; stop its guest first "
                                                              "(a client that died keeps it open for 30 s)"),
                                         s->cluster.storage, found, here ? " on this node" : "", name);
                r = pause_ms(s, pause);
                if (r < 0)
                        return error_set(err, r,
                                         "storage '%s': " MSG(CANCELLED_WHILE_WAITING_CLIENT,
                                                              "cancelled while waiting for client %s"),
                                         s->cluster.storage, found);
                waited += pause;
                pause *= 2;
        }
}

int rbdstore_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        int r;

        STORE_WATCH(s, "activate '%s'", vol->name);
        r = store_open(s, err);
        if (r >= 0)
                r = image_open_whole(s, vol->name, snap, IMAGE_START, &image, err);
        if (vol->vmid == 0) /* named by hand: its guest may be arriving from a node that takes no lease for it */
                return r;
        if (r >= 0 && !snap && mode == STORAGED_ACTIVATION_EXCLUSIVE)
                r = wait_unused(s, image, vol->name, false, err);
        if (r >= 0)
                r = store_fault(s, "rbd.activate.checked", err);
        if (r < 0 || !s->is_krbd)
                return r;
        return krbd_map(s, image, vol->name, snap, snap || mode == STORAGED_ACTIVATION_READ_ONLY,
                        guest_is_windows(s->cluster.host->root, vol->vmid), err);
}

int rbdstore_deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        int r;

        STORE_WATCH(s, "deactivate '%s'", vol->name);
        r = store_open(s, err);
        if (r >= 0) /* krbd may have been turned off since the activation */
                r = krbd_unmap(s, vol->name, snap, err);
        if (r >= 0 && snap)
                return 0;
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_READ, &image, err);
        if (r == -ENOENT) /* freed meanwhile, so it is not active here */
                return 0;
        return r < 0 ? r : wait_unused(s, image, vol->name, true, err);
}

/* The owner of the lock. librbd must open the image for writing to read it, so call this only if there are watchers. */
static void find_owner(RbdStore *s, const char *name, char *ret, size_t size)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        rbd_lock_mode_t mode;
        char *owners[4] = { NULL };
        size_t n = sizeof(owners) / sizeof(owners[0]);

        ret[0] = '\0';
        if (image_open(s, name, NULL, IMAGE_WRITE, &image, NULL) < 0 ||
            rbd_lock_get_owners(image, &mode, owners, &n) < 0)
                return; /* no owner, or the image is gone: the watchers are enough */
        if (n > 0)
                (void) snprintf(ret, size, "%s", owners[0]);
        rbd_lock_get_owners_cleanup(owners, n);
}

int rbdstore_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(watchers_deinit) Watchers w = { 0 };
        char owner[128] = "", ip[CEPH_ADDRESS_MAX];
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_LIST_USERS_OF, "list the users of '%s'"), vol->name);
        r = store_open(s, err);
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_READ, &image, err);
        if (r >= 0)
                r = look(s, image, vol->name, &w, ip, err);
        if (r >= 0 && w.n > 0)
                find_owner(s, vol->name, owner, sizeof(owner));
        for (size_t i = 0; r == 0 && i < w.n; i++) {
                struct storaged_holder h = { .size = sizeof(h) };
                char what[128];

                (void) snprintf(what, sizeof(what), "client %.100s", w.items[i].addr);
                h.is_exclusive = strcmp(owner, w.items[i].addr) == 0;
                h.node = is_at(&w.items[i], ip) ? s->cluster.host->node : NULL;
                h.what = what;
                r = fn(userdata, &h);
        }
        return r;
}

int rbdstore_get_client(void *self, STORAGED_VOL, char *ret, size_t ret_size, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(watchers_deinit) Watchers w = { 0 };
        const char *clients[WATCHERS_MAX];
        char ip[CEPH_ADDRESS_MAX];
        size_t n = 0;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_RECORD_CLIENTS, "record the clients of '%s'"), vol->name);
        r = store_open(s, err);
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_READ, &image, err);
        if (r >= 0)
                r = look(s, image, vol->name, &w, ip, err);
        if (r < 0)
                return r;
        for (size_t i = 0; i < w.n; i++)
                if (is_at(&w.items[i], ip))
                        clients[n++] = w.items[i].addr;
        return ceph_client_tell(&s->cluster, clients, n, ret, ret_size, err);
}

/*
 * The activation never completed, so that node can't have started a guest. If the image is open anyway, we don't know
 * by whom.
 */
static int fence_unknown(RbdStore *s, const struct storaged_volname *vol, const char *node, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(watchers_deinit) Watchers w = { 0 };
        int r = image_open(s, vol->name, NULL, IMAGE_READ, &image, err);

        if (r >= 0)
                r = find_writers(s, image, vol->name, &w, err);
        if (r < 0 || w.n == 0)
                return r;
        return error_set(
                err, -EBUSY,
                "storage '%s': " MSG(ADDRESS_NODE_NOT_RECORDED_DIED,
                                     "the address of node '%s' was not recorded before it died, and client %s has '%s' "
                                     "open: find out which node that is, and fence it with `ceph osd blocklist add`"),
                s->cluster.storage, node, w.items[0].addr, vol->name);
}

/* --- clients that connected after the record */

static void add_client(json_object *clients, const char *ip, const char *client)
{
        char its[CEPH_ADDRESS_MAX];

        if (ceph_address_ip(client, its) < 0 || strcmp(its, ip) != 0)
                return;
        for (size_t i = 0; i < json_object_array_length(clients); i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(clients, i)), client) == 0)
                        return;
        (void) json_object_array_add(clients, json_object_new_string(client));
}

/*
 * Adds the clients that have the image open, and the owner of its lock, as a client that has been frozen for a while is
 * no longer a watcher.
 */
static int add_present(RbdStore *s, const char *name, const char *ip, json_object *clients, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(watchers_deinit) Watchers w = { 0 };
        AUTO(strlist_deinit) StrList lockers = STRLIST_INIT;
        int r = image_open(s, name, NULL, IMAGE_READ, &image, err);

        if (r < 0)
                return r;
        r = watchers_read(s->io, image, &w);
        if (r < 0)
                return image_fail(s, r, "list the watchers of", name, err);
        for (size_t i = 0; i < w.n; i++)
                add_client(clients, ip, w.items[i].addr);
        r = watchers_list_lockers(image, &lockers);
        for (size_t i = 0; i < lockers.n; i++)
                add_client(clients, ip, lockers.items[i]);
        return r < 0 ? image_fail(s, r, "look at the lock of", name, err) : 0;
}

/*
 * A guest that was restarted after the record has a new client. So we also fence present clients with the node's
 * address. They can't belong to the new holder, unless the nodes share an address.
 *
 * If no client was recorded, the whole address is fenced, too. That entry may end after a day, so the present clients
 * still need their own.
 */
static int fence_recorded(RbdStore *s, const char *name, const char *node, const char *recorded, STORAGED_ERR)
{
        AUTO_JSON *o = ceph_mon_parse(recorded, strlen(recorded));
        json_object *clients = json_get(o, "clients");
        const char *ip = json_get_string(o, "address");
        char mine[CEPH_ADDRESS_MAX];
        int r = ceph_own_address(&s->cluster, mine, err);

        if (r < 0)
                return r;
        if (!ip || str_eq(ip, mine) || !json_object_is_type(clients, json_type_array))
                return ceph_fence(&s->cluster, node, recorded, err);
        if (json_object_array_length(clients) > 0)
                r = add_present(s, name, ip, clients, err);
        else if (json_add_bool01(o, "is-incomplete", true) < 0)
                r = error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        else /* the address can be fenced even if the image can't be read */
                (void) add_present(s, name, ip, clients, NULL);
        if (r < 0)
                return r;
        return ceph_fence(&s->cluster, node, json_object_to_json_string(o), err);
}

int rbdstore_fence(void *self, STORAGED_VOL, const char *node, const char *client, STORAGED_ERR)
{
        RbdStore *s = self;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_FENCE_NODE, "fence node '%s'"), node);
        r = store_open(s, err);
        if (r < 0)
                return r;
        return client ? fence_recorded(s, vol->name, node, client, err) : fence_unknown(s, vol, node, err);
}
