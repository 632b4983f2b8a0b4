/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fencing by Ceph's blocklist. Only recorded clients are fenced, never the current watchers of an image, as they may
 * already include the new holder.
 *
 * An entry for a whole address stops every client of the node, including a QEMU that was started after the record. But
 * the node stays fenced until the entry is removed, which `profile rbd` doesn't allow. If the storage's user may remove
 * it, the entry lasts a year; otherwise it lasts a day. After a reboot, the node removes the entry itself, as that user
 * or as client.admin. An entry for a single client may last forever, because a new client has another address (its
 * nonce).
 *
 * Only entries that storaged has made are ever lifted; see ceph-blocklist.h.
 */
#include "common-ceph/ceph-fence.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-ceph/ceph-blocklist.h"
#include "common-ceph/ceph-mon.h"
#include "wire/json-rows.h"

#define METHOD MSG(CEPH_BLOCKLIST, "Ceph blocklist")
#define CLOCKS_S 5 /* maximum difference between the clocks of two nodes */

/* --- addresses */

int ceph_address_ip(const char *client, char ret[static CEPH_ADDRESS_MAX])
{
        const char *end;
        size_t n;

        if (client[0] == '[' && client[1] == 'v')
                client++; /* a list: use the first */
        if (client[0] == 'v' && (client[1] == '1' || client[1] == '2') && client[2] == ':')
                client += 3;
        if (client[0] == '[')
                end = strchr(++client, ']');
        else
                end = strchr(client, ':');
        n = end ? (size_t) (end - client) : 0;
        if (n == 0 || n >= CEPH_ADDRESS_MAX || strspn(client, "0123456789abcdefABCDEF.:") < n)
                return -EINVAL;
        memcpy(ret, client, n);
        ret[n] = '\0';
        return 0;
}

int ceph_own_address(CephCluster *c, char ret[static CEPH_ADDRESS_MAX], STORAGED_ERR)
{
        char *text = NULL;
        int r = rados_getaddrs(c->rados, &text);

        if (r >= 0)
                r = ceph_address_ip(text, ret);
        free(text);
        return r < 0 ? ceph_fail(c, r, err,
                                 ACTION_MSG(TO_GET_ADDRESS_NODE_CLIENT, "get the address of this node's client"))
                     : 0;
}

static bool read_boot_id(char ret[static BLOCKLIST_BOOT_SIZE])
{
        AUTO(fclosep) FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");

        return f && fgets(ret, BLOCKLIST_BOOT_SIZE, f);
}

int ceph_client_tell(CephCluster *c, const char *const *clients, size_t n, char *ret, size_t size, STORAGED_ERR)
{
        AUTO_JSON *o = json_object_new_object();
        json_object *list = json_object_new_array();
        char ip[CEPH_ADDRESS_MAX], boot[BLOCKLIST_BOOT_SIZE];
        const char *text;
        int r = ceph_own_address(c, ip, err);

        if (r < 0) {
                (void) json_object_put(list);
                return r;
        }
        for (size_t i = 0; i < n; i++)
                (void) json_object_array_add(list, json_object_new_string(clients[i]));
        (void) json_object_object_add(o, "address", json_object_new_string(ip));
        (void) json_object_object_add(o, "clients", list);
        if (read_boot_id(boot))
                (void) json_object_object_add(o, "boot", json_object_new_string(boot));
        text = json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN);
        if (!text || strlen(text) >= size)
                return error_set(
                        err, -ENAMETOOLONG,
                        "storage '%s': " MSG(TOO_MANY_CLIENTS_NODE_RECORD, "too many clients on this node to record"),
                        c->storage);
        (void) snprintf(ret, size, "%s", text);
        return 0;
}

/*
 * The entry for all clients of an address. Monitors would also accept it without port and nonce, but `profile rbd`
 * doesn't allow that.
 */
static void entry_of_address(const char *ip, char ret[static CEPH_ENTRY_MAX])
{
        (void) snprintf(ret, CEPH_ENTRY_MAX, strchr(ip, ':') ? "[%s]:0/0" : "%s:0/0", ip);
}

/* --- the blocklist */

static bool is_denied(int code)
{
        return code == -EACCES || code == -EPERM;
}

/* The monitors check the user's caps before they parse the address, so this changes nothing. */
static int check_right(CephCluster *c, const char *operation, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = blocklist_command(c, operation, "storaged-probe/0", 0, &why);

        return r >= 0 || r == -EINVAL ? 0 : error_set(err, r, "%s", why.text);
}

static bool may_unfence(CephCluster *c)
{
        return check_right(c, "rm", NULL) >= 0;
}

int ceph_fence_report(CephCluster *c, storaged_finding_fn fn, void *userdata)
{
        char summary[384];
        const struct storaged_finding f = { .size = sizeof(f),
                                            .code = "CANNOT_BLOCKLIST",
                                            .severity = "warning",
                                            .summary = summary,
                                            .action = BLOCKLIST_REMEDY };

        (void) snprintf(summary, sizeof(summary),
                        "client.%.128s may not add to Ceph's blocklist, so guests can't write to their disks after a "
                        "crash or a failover",
                        c->user);
        return is_denied(check_right(c, "add", NULL)) ? fn(userdata, &f) : 0;
}

static int fence_clients(CephCluster *c, const char *node, json_object *clients, STORAGED_ERR)
{
        size_t n = json_count_rows(clients);

        for (size_t i = 0; i < n; i++) {
                const char *client = json_object_get_string(json_object_array_get_idx(clients, i));
                int r = client ? blocklist_command(c, "add", client, BLOCKLIST_YEAR_S, err) : -EINVAL;

                if (r < 0)
                        return r;
                c->host->log(c->host->handle, STORAGED_LOG_WARNING, "node '%s': client %s is fenced", node, client);
        }
        return (int) n;
}

/*
 * A node that was reset may have booted again before the takeover, so the entry is only meant for the recorded boot.
 * Any other node may have opened the image in a later boot without a new record.
 */
static int fence_address(CephCluster *c, const char *node, json_object *recorded, bool may_undo, STORAGED_ERR)
{
        const char *boot = json_get_bool(recorded, "was-reset", false) ? json_get_string(recorded, "boot") : NULL;
        const char *ip = json_get_string(recorded, "address");
        char entry[CEPH_ENTRY_MAX];
        int r;

        entry_of_address(ip, entry);
        r = blocklist_add(c, entry, may_undo ? BLOCKLIST_YEAR_S : BLOCKLIST_DAY_S, boot ?: "", err);
        if (r < 0)
                return r;
        c->host->log(c->host->handle, STORAGED_LOG_WARNING, "node '%s': all clients of address %s are fenced%s", node,
                     ip,
                     may_undo ? " until it has rebooted"
                              : " for a day, because this storage's user is not allowed to remove that entry earlier");
        return 0;
}

int ceph_fence(CephCluster *c, const char *node, const char *recorded, STORAGED_ERR)
{
        AUTO_JSON *o = recorded ? ceph_mon_parse(recorded, strlen(recorded)) : NULL;
        const char *ip = json_get_string(o, "address");
        char mine[CEPH_ADDRESS_MAX];
        bool may_undo;
        int r, n;

        if (!ip)
                return error_set(
                        err, -EINVAL,
                        "storage '%s': " MSG(ADDRESS_NODE_NOT_RECORDED,
                                             "the address of node '%s' was not recorded, so it can't be fenced"),
                        c->storage, node);
        r = ceph_own_address(c, mine, err);
        if (r < 0)
                return r;
        n = fence_clients(c, node, json_get(o, "clients"), err);
        if (n < 0)
                return n;
        may_undo = may_unfence(c);
        if (strcmp(ip, mine) != 0 && (may_undo || n == 0 || json_get_bool(o, "is-incomplete", false)))
                r = fence_address(c, node, o, may_undo, err);
        else if (n == 0)
                r = error_set(err, -EBUSY,
                              "storage '%s': " MSG(CANNOT_FENCE_NODE_SAME,
                                                   "can't fence node '%s': it has the same address %s as this node, "
                                                   "and none of its clients was recorded"),
                              c->storage, node, ip);
        if (r >= 0)
                r = c->host->fault(c->host->handle, "ceph.fence.listed");
        if (r < 0)
                return r;
        r = rados_wait_for_latest_osdmap(c->rados); /* has no timeout, but the watch has */
        return r < 0 ? ceph_fail(
                               c, r, err,
                               ACTION_MSG(TO_WAIT_FOR_MAP_NODE_FENCED, "wait for the map in which node '%s' is fenced"),
                               node)
                     : 0;
}

/* --- after a reboot */

static int boot_time(int64_t *ret)
{
        AUTO(fclosep) FILE *f = fopen("/proc/stat", "re");
        char line[512];

        while (f && fgets(line, sizeof(line), f))
                if (sscanf(line, "btime %" SCNd64, ret) == 1)
                        return 0;
        return -ENODATA;
}

/* Whether a reboot of this node has ended the clients that the entry had to stop. */
static bool has_booted_since(const BlocklistRecord *record)
{
        char boot[BLOCKLIST_BOOT_SIZE];
        int64_t booted_s;

        if (record->boot[0] && read_boot_id(boot))
                return !str_eq(boot, record->boot);
        return boot_time(&booted_s) >= 0 && booted_s >= record->made_s + CLOCKS_S;
}

/* Removes an entry as client.admin. If `address` is NULL, only checks that this node could do so. */
static int lift_as_admin(const CephCluster *c, const char *address, STORAGED_ERR)
{
        AUTO(ceph_cluster_deinit) CephCluster admin = { 0 };
        int r = ceph_fence_find_admin(c, &admin, err);

        if (r < 0)
                return r;
        CEPH_WATCH(&admin.watch, CEPH_LONG_MS, ACTION_MSG(TO_USE_BLOCKLIST, "use the blocklist"));
        r = ceph_cluster_connect(&admin, err);
        if (r < 0)
                return r;
        return address ? blocklist_lift(&admin, address, err) : check_right(&admin, "rm", err);
}

int ceph_unfence_check(CephCluster *c, char ret_entry[static CEPH_ENTRY_MAX], STORAGED_ERR)
{
        BlocklistEntry entry = { 0 };
        char ip[CEPH_ADDRESS_MAX], address[CEPH_ENTRY_MAX], rest[320] = "it is unfenced automatically";
        bool has_booted, may_undo;
        int r = ceph_own_address(c, ip, err);

        if (r < 0)
                return r;
        entry_of_address(ip, address);
        r = blocklist_find(c, address, &entry, err);
        if (r < 0 || entry.owner == BLOCKLIST_ABSENT)
                return r;
        if (entry.owner == BLOCKLIST_FOREIGN)
                return error_set(err, -ESHUTDOWN,
                                 "storage '%s': " MSG(BLOCKLISTED_NODE_CEPH_BLOCKLIST,
                                                      "blocklisted: this node (%s) is on Ceph's blocklist until %s, "
                                                      "and storaged has no record of that entry; if it is no longer "
                                                      "needed, reboot this node, then run `ceph osd blocklist rm %s`"),
                                 c->storage, ip, entry.until, address);
        if (entry.owner == BLOCKLIST_FENCE)
                return error_set(err, -ESHUTDOWN,
                                 "storage '%s': " MSG(BLOCKLISTED_NODE_FENCED_REBOOT,
                                                      "blocklisted: this node (%s) is fenced; reboot it, then run "
                                                      "`pvesm unfence %s` on another node"),
                                 c->storage, ip, c->host->node);
        has_booted = has_booted_since(&entry.record);
        may_undo = may_unfence(c) || lift_as_admin(c, NULL, NULL) >= 0;
        if (has_booted && may_undo) {
                (void) snprintf(ret_entry, CEPH_ENTRY_MAX, "%s", address);
                return 1;
        }
        if (!may_undo)
                (void) snprintf(rest, sizeof(rest),
                                MSG(ADMINISTRATOR_MUST_RUN_CEPH_OSD,
                                    "an administrator must run `ceph osd blocklist rm %s`, which client.%.60s is not "
                                    "allowed to; the entry expires at %.40s"),
                                address, c->user, entry.until);
        return error_set(err, -ESHUTDOWN,
                         "storage '%s': " MSG(
                                 BLOCKLISTED_NODE_FENCED,
                                 "blocklisted: this node (%s) was fenced because another one took over from it; %s%s"),
                         c->storage, ip, has_booted ? "" : "reboot it, then ", rest);
}

int ceph_unfence_self(CephCluster *c, STORAGED_ERR)
{
        char address[CEPH_ENTRY_MAX];
        int r = ceph_unfence_check(c, address, err);

        if (r <= 0)
                return r;
        r = may_unfence(c) ? blocklist_lift(c, address, err) : lift_as_admin(c, address, err);
        if (r < 0)
                return r;
        c->host->log(c->host->handle, STORAGED_LOG_WARNING,
                     "this node has rebooted since it was fenced: lifting storaged's blocklist entry %s", address);
        r = rados_wait_for_latest_osdmap(c->rados);
        return r < 0 ? ceph_fail(c, r, err,
                                 ACTION_MSG(TO_WAIT_MAP_NODE_NOT_FENCED,
                                            "wait for the map in which this node is not fenced"))
                     : 1;
}

/* --- a whole node, until the administrator unfences it */

static int init_as(const CephCluster *c, const char *user, const char *keyring, CephCluster *ret, STORAGED_ERR)
{
        const struct storaged_pair pairs[] = { { "username", user },
                                               { "keyring", keyring },
                                               { "monhost", c->monhost } };
        const struct storaged_config config = {
                .size = sizeof(config), .storage = c->storage, .pairs = pairs, .n_pairs = c->monhost ? 3 : 2
        };

        return ceph_cluster_init(ret, c->host, &config, err);
}

int ceph_fence_find_admin(const CephCluster *c, CephCluster *ret, STORAGED_ERR)
{
        static const char *const dirs[] = { "/etc/pve/priv", "/etc/ceph" };

        for (size_t i = 0; i < 2; i++) {
                AUTO(freep) char *path = NULL;
                int r = str_printf(&path, "%s%s/ceph.client.admin.keyring", c->host->root, dirs[i]);

                if (r >= 0 && access(path, R_OK) == 0)
                        return init_as(c, "admin", path, ret, err);
        }
        return error_set(err, -EOPNOTSUPP,
                         MSG(CHANGE_CAPS_CLIENT_NODE_NEEDS_ETC,
                             "to change the caps of client.%s, node '%s' needs /etc/ceph/ceph.client.admin.keyring"),
                         c->user, c->host->node);
}

static int unfence_address(CephCluster *c, const char *address, STORAGED_ERR)
{
        BlocklistEntry entry = { 0 };
        int r = blocklist_find(c, address, &entry, err);

        if (r < 0 || entry.owner == BLOCKLIST_ABSENT)
                return r;
        if (entry.owner == BLOCKLIST_FOREIGN) {
                c->host->log(c->host->handle, STORAGED_LOG_WARNING,
                             "%s stays on Ceph's blocklist until %s: storaged has no record of that entry", address,
                             entry.until);
                return 0;
        }
        r = blocklist_lift(c, address, err);
        if (is_denied(r))
                return error_set(err, r,
                                 MSG(CLIENT_MAY_NOT_REMOVE_ENTRIES,
                                     "client.%s may not remove entries: run `ceph osd blocklist "
                                     "rm %s` as an administrator, then try again"),
                                 c->user, address);
        return r;
}

static int change_all(CephCluster *c, const StrList *addresses, bool is_fence, STORAGED_ERR)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < addresses->n; i++) {
                char entry[CEPH_ENTRY_MAX];

                entry_of_address(addresses->items[i], entry);
                r = -ETIMEDOUT; /* each change waits for a new map, which may take longer than a command may */
                for (int k = 0; r == -ETIMEDOUT && k < 3; k++)
                        r = is_fence ? blocklist_add(c, entry, BLOCKLIST_FENCE_S, "", err)
                                     : unfence_address(c, entry, err);
        }
        return r;
}

/* Confirms that all addresses are listed, and answers with the earliest end of their entries unless that is far off. */
static int confirm_all(CephCluster *c, const FencingCall *f, const StrList *addresses, STORAGED_ERR)
{
        BlocklistEntry first = { .end_s = time(NULL) + BLOCKLIST_FENCE_S / 2 };
        AUTO(freep) char *proof = NULL;
        int r;

        for (size_t i = 0; i < addresses->n; i++) {
                char address[CEPH_ENTRY_MAX];
                BlocklistEntry entry;

                entry_of_address(addresses->items[i], address);
                TRY(blocklist_find(c, address, &entry, err));
                if (entry.owner == BLOCKLIST_ABSENT)
                        return error_set(err, -EBUSY, MSG(NOT_CEPH_BLOCKLIST, "%s is not on Ceph's blocklist"),
                                         address);
                if (entry.end_s < first.end_s)
                        first = entry;
        }
        r = rados_wait_for_latest_osdmap(c->rados);
        if (r < 0)
                return ceph_fail(c, r, err,
                                 ACTION_MSG(TO_WAIT_MAP_NODE_FENCED, "wait for the map in which the node is fenced"));
        if (first.owner == BLOCKLIST_ABSENT)
                return fencing_answer(f, true, METHOD, MSG(OSD_MAP_LISTS, "the OSD map lists %s"),
                                      fencing_get(f, "addresses"));
        proof = xasprintf("the OSD map lists %s, but only until %s", fencing_get(f, "addresses"), first.until);
        return fencing_answer_until(f, METHOD, proof, first.end_s);
}

/* Answers `unfence` after storaged's own entries are gone, and names an entry of somebody else that stays. */
static int answer_unfence(CephCluster *c, const FencingCall *f, const StrList *addresses)
{
        for (size_t i = 0; c->rados && i < addresses->n; i++) {
                char address[CEPH_ENTRY_MAX];
                BlocklistEntry entry;

                entry_of_address(addresses->items[i], address);
                if (blocklist_find(c, address, &entry, NULL) >= 0 && entry.owner == BLOCKLIST_FOREIGN)
                        return fencing_answer(f, true, METHOD, "somebody else has blocklisted %s until %s", address,
                                              entry.until);
        }
        return fencing_answer(f, false, METHOD, "the OSD map lacks %s", fencing_get(f, "addresses"));
}

static int connect_and_change(CephCluster *c, const char *action, const StrList *addresses, STORAGED_ERR)
{
        TRY(ceph_cluster_connect(c, err));
        if (str_eq(action, "fence-check"))
                return 0;
        if (str_eq(action, "fence-probe"))
                return check_right(c, "add", err);
        if (str_eq(action, "fence-probe-undo"))
                return check_right(c, "rm", err);
        return change_all(c, addresses, str_eq(action, "fence"), err);
}

static bool change_with_keyring(const CephCluster *c, const char *keyring, const char *action, const StrList *addresses)
{
        AUTO(fclosep) FILE *f = fopen(keyring, "re");
        char line[256], user[129];
        bool is_done = false;

        while (f && !is_done && fgets(line, sizeof(line), f)) {
                AUTO(ceph_cluster_deinit) CephCluster other = { 0 };

                if (sscanf(line, " [client.%128[^]]", user) != 1 || init_as(c, user, keyring, &other, NULL) < 0)
                        continue;
                CEPH_WATCH(&other.watch, CEPH_LONG_MS, ACTION_MSG(TO_USE_BLOCKLIST, "use the blocklist"));
                is_done = connect_and_change(&other, action, addresses, NULL) >= 0;
        }
        explicit_bzero(line, sizeof(line));
        return is_done;
}

/*
 * A Ceph cluster has one blocklist, so any of its users will do: that of an RBD storage, or the administrator. A user
 * of CephFS usually may not add entries, and `profile rbd` may not remove them.
 */
static bool change_as_other(const CephCluster *c, const char *action, const StrList *addresses)
{
        AUTO(globfree) glob_t found = { 0 };
        AUTO(freep) char *pattern = NULL;

        if (str_printf(&pattern, "%s/etc/{pve/priv/ceph/*,{pve/priv,ceph}/ceph.client.admin}.keyring", c->host->root) <
                    0 ||
            glob(pattern, GLOB_BRACE, NULL, &found) != 0)
                return false;
        for (size_t i = 0; i < found.gl_pathc; i++)
                if (!str_eq(found.gl_pathv[i], c->keyring) &&
                    change_with_keyring(c, found.gl_pathv[i], action, addresses))
                        return true;
        return false;
}

/* Whether this node could remove the entries that it would add for the storage, whose user may not remove them. */
static bool may_undo_as_other(CephCluster *c)
{
        /* The user adds the entries of takeovers itself. A node lifts those only as that user or as client.admin. */
        if (!is_denied(check_right(c, "add", NULL)))
                return lift_as_admin(c, NULL, NULL) >= 0;
        return change_as_other(c, "fence-probe-undo", NULL) || !change_as_other(c, "fence-probe", NULL);
}

static int probe_undo(CephCluster *c, const FencingCall *f, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        CEPH_WATCH(&c->watch, CEPH_LONG_MS, ACTION_MSG(TO_USE_BLOCKLIST, "use the blocklist"));
        TRY(ceph_cluster_connect(c, err));
        r = check_right(c, "rm", &why);
        if (r < 0 && !is_denied(r))
                return error_set(err, r, "%s", why.text);
        if (r >= 0 || may_undo_as_other(c))
                return fencing_answer(f, false, METHOD, "entries can be removed");
        return fencing_answer(f, true, METHOD,
                              MSG(CLIENT_MAY_NOT_REMOVE_ENTRIES_CEPH,
                                  "client.%s may not remove entries from Ceph's blocklist: add "
                                  "'%s' to its mon caps with `ceph auth caps`"),
                              c->user, BLOCKLIST_REMOVAL_CAP);
}

/* Whether the addresses of the node that is to be fenced are all listed already, so that no right is needed. */
static bool is_listed_already(CephCluster *c, const StrList *addresses)
{
        if (!c->rados)
                return false;
        for (size_t i = 0; i < addresses->n; i++) {
                char address[CEPH_ENTRY_MAX];
                BlocklistEntry entry;

                entry_of_address(addresses->items[i], address);
                if (blocklist_find(c, address, &entry, NULL) < 0 || entry.owner == BLOCKLIST_ABSENT)
                        return false;
        }
        return true;
}

static int check_entries(CephCluster *c, const StrList *addresses, STORAGED_ERR)
{
        for (size_t i = 0; i < addresses->n; i++) {
                char address[CEPH_ENTRY_MAX];

                entry_of_address(addresses->items[i], address);
                TRY(blocklist_check_fence(c, address, err));
        }
        return 0;
}

static int change_blocklist(CephCluster *c, const FencingCall *f, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList addresses = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_probe = str_eq(f->action, "fence-probe"), is_undo = str_eq(f->action, "unfence");
        int r;

        TRY(fencing_get_addresses(f, "addresses", &addresses, err));
        CEPH_WATCH(&c->watch, CEPH_LONG_MS, ACTION_MSG(TO_USE_BLOCKLIST, "use the blocklist"));
        r = connect_and_change(c, f->action, &addresses, &why);
        if (is_denied(r) && is_probe && is_listed_already(c, &addresses))
                r = 0;
        if (is_denied(r) && (c->rados || is_undo) && change_as_other(c, f->action, &addresses))
                r = 0;
        if (r < 0)
                return error_set(err, r, "%s", why.text);
        if (is_probe)
                return check_entries(c, &addresses, err);
        return is_undo ? answer_unfence(c, f, &addresses) : confirm_all(c, f, &addresses, err);
}

int ceph_fence_act(CephCluster *c, const FencingCall *f, STORAGED_ERR)
{
        return str_eq(f->action, "fence-probe-undo") ? probe_undo(c, f, err) : change_blocklist(c, f, err);
}

int ceph_fence_answer_trial(const FencingCall *f, const char *method, int code)
{
        if (code < 0 && code != -ESHUTDOWN && code != -EPERM && code != -EACCES)
                return code;
        return fencing_answer(f, code < 0, method, "%s",
                              code >= 0            ? "accepted"
                              : code == -ESHUTDOWN ? "blocklisted"
                                                   : MSG(PERMISSION_DENIED, "permission denied"));
}
