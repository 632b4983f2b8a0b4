/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads and saves the state that fencing needs. Each node publishes its network addresses in a record, because a dead
 * node can't be asked for them.
 */
#include "modules/fencing/fencing-state.h"

#include <errno.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/clock.h"
#include "base/parse.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/config/oversize.h"
#include "core/job/aside.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "core/record-kinds.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/rules.h"
#include "modules/ha-state/store.h"
#include "wire/config/datacenter.h"
#include "wire/json-literal.h"

#define OPTIONS_MAX 65536
#define LVM_KEY UINT64_C(0x1000000000000000)
#define FIRST_GENERATION UINT64_C(0x10000)

/* --- parsing the fencing options in cluster.cfg */

const char *const fencing_mode_names[] = { "manual", "auto", "ha", NULL };

static bool take_mode(const char *text, enum fencing_mode *ret)
{
        for (enum fencing_mode mode = FENCING_MODE_MANUAL; mode <= FENCING_MODE_HA; mode++)
                if (str_eq(text, fencing_mode_names[mode])) {
                        *ret = mode;
                        return true;
                }
        return false;
}

static bool take_seconds(const char *text, int64_t min, unsigned *ret)
{
        int64_t n = 0;

        if (parse_i64(text, &n) < 0 || n < min || n > 3600)
                return false;
        *ret = (unsigned) n;
        return true;
}

/* Applies one option of cluster.cfg. Returns NULL, or a description of the valid values. */
static const char *take_option(FencingOptions *o, const char *key, const char *value)
{
        const char *number = str_skip(value, "/dev/watchdog");

        if (str_eq(key, "fencing"))
                return take_mode(value, &o->mode) ? NULL : MSG(MANUAL_AUTO_HA, "manual, auto or ha");
        if (str_eq(key, "fence-with-pve-ha")) {
                o->follows_pve_ha = str_eq(value, "1");
                o->ignores_pve_ha = str_eq(value, "0");
                return o->follows_pve_ha || o->ignores_pve_ha ? NULL : "0 or 1";
        }
        if (str_eq(key, "fence-delay"))
                return take_seconds(value, 1, &o->delay_s) ? NULL : "1 to 3600 seconds";
        if (str_eq(key, "watchdog-timeout"))
                return take_seconds(value, 5, &o->watchdog_s) ? NULL : "5 to 3600 seconds";
        if (!str_eq(key, "watchdog"))
                return NULL; /* an unknown key may be from a newer release, and must not switch fencing off */
        if (!number || strlen(number) > 2 || number[strspn(number, "0123456789")])
                return MSG(DEV_WATCHDOG_WATCHDOGN, "/dev/watchdog or /dev/watchdogN");
        (void) snprintf(o->watchdog, sizeof(o->watchdog), "%s", value);
        return NULL;
}

static const char *check_option(const char *key, const char *value)
{
        const bool is_known = str_eq(key, "fencing") || str_eq(key, "fence-delay") || str_eq(key, "watchdog") ||
                              str_eq(key, "watchdog-timeout") || str_eq(key, "fence-with-pve-ha");

        if (!is_known)
                return MSG(KEYS_FENCING_FENCE_DELAY_PVE_HA,
                           "the keys are fencing, fence-delay, fence-with-pve-ha, watchdog and watchdog-timeout");
        return take_option(&(FencingOptions) { 0 }, key, value)
                       ? MSG(VALUE_INVALID_SEE_FENCING_LIST, "its value is invalid; see pvesm fencing list")
                       : NULL;
}

/*
 * The format of cluster.cfg. Indented lines are ignored, because the previous release skips them, and all nodes must
 * use the same options.
 */
static const OptionsFormat options_format = { .check = check_option };

/* `ignored` may be NULL. */
static int parse_options(const char *text, size_t len, FencingOptions *o, IgnoredLines *ignored)
{
        AUTO_JSON *lines = NULL;

        *o = (FencingOptions) { .watchdog = "/dev/watchdog" };
        TRY(datacenter_parse(text, len, &options_format, &lines, ignored));
        json_object_object_foreach (lines, key, item) {
                const char *value = json_object_get_string(item), *remedy = take_option(o, key, value);
                char shown[64];

                if (remedy)
                        (void) snprintf(o->error, sizeof(o->error),
                                        MSG(CLUSTER_CFG_INVALID, "cluster.cfg: invalid %.32s '%s': use %s"), key,
                                        str_show(value, strlen(value), shown, sizeof(shown)), remedy);
        }
        return 0;
}

static int load_options(const Paths *p, FencingOptions *o)
{
        AUTO(freep) char *path = xasprintf("%s/cluster.cfg", p->cluster), *text = NULL;
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        size_t len = 0;
        const int r = file_cache_read(path, OPTIONS_MAX, &text, &len);

        (void) oversize_note("cluster.cfg", r, OPTIONS_MAX, NULL);
        TRY(parse_options(text ?: "", len, o, &ignored));
        if (r < 0 && r != -ENOENT)
                return r;
        ignored_report("cluster.cfg", &ignored);
        return 0;
}

static void complete_options(const Core *c, bool has_ha, FencingOptions *o)
{
        AutomaticFacts facts = { .gone_after_s = c->gone_after_s,
                                 .stall_usec = membership_get_stall_usec(c->members),
                                 .split_option = membership_get_split_option(c->members),
                                 .has_ha = has_ha || o->mode == FENCING_MODE_HA };

        fencing_fill_defaults(facts.has_ha, facts.stall_usec, &o->watchdog_s, &o->delay_s);
        facts.watchdog_s = o->watchdog_s;
        if (o->mode == FENCING_MODE_MANUAL)
                return;
        if (o->error[0] || !fencing_may_be_automatic(&facts, o->error, sizeof(o->error)))
                o->mode = FENCING_MODE_MANUAL;
        o->is_automatic = o->mode == FENCING_MODE_AUTO || (o->mode == FENCING_MODE_HA && has_ha);
}

int fencing_check_options_for_ha(const Core *c, const FencingOptions *o, struct storaged_error *err)
{
        FencingOptions next = *o;

        next.mode = FENCING_MODE_HA;
        complete_options(c, true, &next);
        return next.error[0] ? error_set(err, -EINVAL, "%s", next.error) : 0;
}

static void check_options(Aside *work)
{
        /*
         * Load the options only to log the lines that are ignored. An error is reported later, to the caller that needs
         * the options.
         */
        (void) load_options(&work->core->paths, &(FencingOptions) { 0 });
}

static void on_file(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (!c->is_late)
                aside_detach(c, check_options);
}

const BackgroundTask fencing_options_background_task = { .wake_on = WAKE_ON_START,
                                                         .files = WATCHED_FILES("cluster.cfg"),
                                                         .on_event = on_file };

/* --- changing the options */

static int edit_options(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const FencingChange *change = data;
        const Core *c = job_get_core(j);
        FencingOptions next;

        if (datacenter_edit(text, len, change->pairs, change->n_pairs, to) < 0 ||
            parse_options(to->data, to->len, &next, NULL) < 0)
                return error_oom(err);
        complete_options(c, ha_is_used(c), &next);
        /* The mode alone can always be set, so that no other line of the file keeps fencing from being turned off. */
        const bool sets_only_mode = change->n_pairs == 1 && str_eq(change->pairs[0].key, "fencing");
        if (next.error[0] && !sets_only_mode)
                return error_set(err, -EINVAL, "%s", next.error);
        return 0;
}

/* 0.6.0 would take the mode ha for a mistake, and turn automatic fencing off. */
static int check_mode_is_known(const Core *c, const struct storaged_pair *option, struct storaged_error *err)
{
        const char *older = releases_find_before(c, "0.7.0");

        if (!older || !str_eq(option->key, "fencing") || !str_eq(option->value, fencing_mode_names[FENCING_MODE_HA]))
                return 0;
        return error_set(err, -EOPNOTSUPP,
                         MSG(NODE_LACKS_MODE_HA, "node '%s' runs a release without the fencing mode ha: upgrade it, or "
                                                 "run `pvesm fencing set --mode auto`"),
                         older);
}

int job_fencing_change_options(Job *j, const FencingChange *change, struct storaged_error *err)
{
        static const ClusterFileType file = { "cluster.cfg", "file-cluster_cfg" };
        FencingChange copy = *change;

        for (const struct storaged_pair *p = change->pairs; p < change->pairs + change->n_pairs; p++) {
                const char *remedy = p->value ? take_option(&(FencingOptions) { 0 }, p->key, p->value) : NULL;

                if (remedy)
                        return error_set_param(err, -EINVAL, p->key,
                                               MSG(INVALID_THING_USE, "invalid %s '%.64s': use %s"), p->key, p->value,
                                               remedy);
                TRY(check_mode_is_known(job_get_core(j), p, err));
        }
        return job_edit_file(j, &file, edit_options, &copy, err);
}

/* --- loading and saving the fencing state in the cluster directory */

/*
 * Loads the records in which present and former members have published their addresses and boot ids. A damaged record
 * is treated as missing, and its node will replace it.
 */
static int load_records(const Paths *p, FencingState *r)
{
        r->records = json_empty_object();
        for (size_t i = 0; i < r->nodes.n + r->removed.n; i++) {
                const char *node = i < r->nodes.n ? r->nodes.items[i] : r->removed.items[i - r->nodes.n].name;
                json_object *record = NULL;
                int e = record_load(p, &fence_node_record_kind, node, &record, NULL);

                if (record) {
                        json_set_or_null(r->records, node, record);
                        e = 0;
                }
                if (e < 0)
                        return e;
        }
        return 0;
}

/* Loads all nodes' records through the file cache, since every node does this every few seconds. */
static int load_nodes(Core *c, FencingState *r, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO(freep) char *nodes = NULL;
        int e = TRY(record_load(&c->paths, &host_ids_record_kind, NULL, &r->host_ids, err));

        if (!r->is_cluster) {
                nodes = xasprintf("%s/nodes", c->paths.cluster);
                e = fs_list_dir(nodes, &r->nodes);
                strlist_sort(&r->nodes);
        }
        if (e >= 0 || e == -ENOENT)
                e = load_records(&c->paths, r);
        if (e == 0)
                e = load_options(&c->paths, &r->options);
        if (e < 0)
                return error_set(err, e,
                                 MSG(CANNOT_READ_RECORDS_FENCING, "can't read the records of fencing in %s: %s"),
                                 c->paths.cluster, fs_strerror(e));
        return 0;
}

static int load(Core *c, void *data, struct storaged_error *err)
{
        FencingState *r = data;
        TRY(removed_load(&c->paths, &r->removed, err));
        TRY(load_nodes(c, r, err));
        return fenced_load(&c->paths, &r->fenced, err);
}

int job_fencing_state_load_as(Job *j, bool has_ha, FencingState *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r;

        /* Don't read while storaged is stopping, because a hung cluster file system would delay the shutdown. */
        if (c->is_stopping)
                return error_set(err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        ret->is_cluster = membership_is_cluster(c->members);
        for (size_t i = 0; ret->is_cluster && i < n; i++)
                strlist_append(&ret->nodes, members[i].name);
        r = job_in_io_thread(j, load, ret, err);
        complete_options(c, has_ha, &ret->options);
        return r;
}

int job_fencing_state_load(Job *j, FencingState *ret, struct storaged_error *err)
{
        return job_fencing_state_load_as(j, ha_is_used(job_get_core(j)), ret, err);
}

int job_fencing_state_lock(Job *j, FencingState *ret, struct storaged_error *err)
{
        TRY(job_lock(j, "storaged-fence", false, LOCK_WAIT_EXPIRY_USEC, &ret->lock, err));
        return job_fencing_state_load(j, ret, err);
}

void fencing_state_deinit(FencingState *r)
{
        if (r->lock)
                (void) cluster_lock_release(r->lock);
        strlist_deinit(&r->nodes);
        removed_deinit(&r->removed);
        json_object_put(r->fenced);
        json_object_put(r->records);
        json_object_put(r->host_ids);
}

int job_fencing_state_save(Job *j, const FencingState *r, struct storaged_error *err)
{
        AUTO_JSON *file =
                JSON_OBJECT(J_INT("version", fenced_record_kind.version), J_VALUE("nodes", json_object_get(r->fenced)));

        return job_record_write(j, &fenced_record_kind, NULL, file, r->lock, err);
}

/* --- looking up a node's key, id and status in the loaded state */

/*
 * Builds the node's reservation key as lvmpersist(8) does: with sanlock from a generation and the host id, and
 * otherwise from the node id.
 */
const char *fencing_state_get_key(const FencingState *r, const Core *c, const char *node,
                                  char ret[static FENCING_STATE_KEY_SIZE])
{
        const Member *m = membership_find(c->members, node);
        uint64_t host_id = json_get_uint(r->host_ids, node, 0);
        uint64_t node_id = m ? m->id : 0;
        uint64_t number = host_id ? FIRST_GENERATION | host_id : node_id;

        ret[0] = '\0';
        if (number)
                (void) snprintf(ret, FENCING_STATE_KEY_SIZE, "0x%016" PRIx64, LVM_KEY | number);
        return ret;
}

uint32_t fencing_state_get_id(const FencingState *r, const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);
        const RemovedNode *former = removed_find(&r->removed, node);

        if (m)
                return m->id;
        return former ? former->id : 0;
}

const char *fencing_state_get_text(const FencingState *r, const char *node, const char *key)
{
        const char *text = json_get_string(json_get(r->records, node), key);

        return text ? text : "";
}

bool fencing_state_has_watchdog(const FencingState *r, const char *node)
{
        return json_get_int(json_get(r->records, node), "watchdog", 0) == 1;
}

bool fencing_state_is_out(const FencingState *r, const char *node, const char *storage)
{
        return fenced_has(r->fenced, node) || fenced_get_row(r->fenced, node, storage);
}

bool fencing_state_is_online(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return str_eq(node, c->node) || (m && m->is_online);
}

/* --- building the record in which this node publishes its addresses and boot id */

/* Lists this node's addresses, except loopback and link-local ones, which don't identify a machine. */
static int list_addresses(StrList *ret)
{
        struct ifaddrs *all = NULL;

        if (getifaddrs(&all) < 0)
                return -errno;
        for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
                int family = a->ifa_addr ? a->ifa_addr->sa_family : AF_UNSPEC;
                socklen_t len = family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
                char ip[INET6_ADDRSTRLEN + IF_NAMESIZE];

                if ((family != AF_INET && family != AF_INET6) ||
                    getnameinfo(a->ifa_addr, len, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) != 0)
                        continue;
                const bool is_local_only = str_skip(ip, "127.") || str_eq(ip, "::1") || strchr(ip, '%');
                if (!is_local_only && !strlist_has(ret, ip))
                        strlist_append(ret, ip);
        }
        freeifaddrs(all);
        strlist_sort(ret);
        return 0;
}

int fencing_state_make_record(bool has_watchdog, json_object **ret)
{
        AUTO(strlist_deinit) StrList list = STRLIST_INIT;
        AUTO(freep) char *nvme_host = NULL, *addresses = NULL;
        char boot[BOOT_ID_SIZE];

        TRY(boot_id_read(boot));
        TRY(list_addresses(&list));
        if (fs_read_file("/etc/nvme/hostid", LINE_MAX, &nvme_host, NULL) >= 0)
                nvme_host[strspn(nvme_host, "0123456789abcdefABCDEF-")] = '\0';
        addresses = strlist_join(&list, ",");
        alloc_check(addresses);
        /*
         * "release" tells other nodes which release this is; see core/nodes/releases.c. 0.6.0 also looks for
         * "volume-types". An older release rewrites this record without the members that it does not know.
         */
        *ret = JSON_OBJECT(J_STRING("boot", boot), J_STRING("addresses", addresses), J_STRING("nvme-host", nvme_host),
                           J_BOOL01("watchdog", has_watchdog), J_STRING("release", STORAGED_VERSION),
                           J_IF(release_is_supported_before("0.7.0"), J_BOOL01("volume-types", true)));
        return 0;
}
