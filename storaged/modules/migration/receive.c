/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The target of a migration. Its copy of the guest arrives paused. Killing that copy is always safe. Resuming it is
 * safe only once the source has confirmed that its own copy has ended, and never on the assumption that a silent source
 * is down.
 */
#include "modules/migration/receive.h"

#include <ifaddrs.h>
#include <netdb.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/node-call.h"
#include "core/volume/state.h"
#include "modules/guest-claim/start.h"
#include "modules/migration/local-disks.h"
#include "modules/migration/parts.h"
#include "modules/migration/relay.h"
#include "modules/migration/rules.h"
#include "modules/migration/snapshots.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define LOCK_USEC (60 * USEC_PER_SEC)

enum { RECEIVE_E_REFUSED = 1 };
enum receive_op { OP_CHECK, OP_PREPARE, OP_RESUME, OP_END };
const char *const receive_ops[] = { "check", "prepare", "resume", "end", NULL };

typedef struct Receiver {
        enum receive_op op;
        Migration source_journal; /* the source's journal */
        json_object *args;
} Receiver;

/* --- checking and preparing the target before the guest's memory is sent */

static int list_addresses(StrList *ret)
{
        struct ifaddrs *all = NULL;
        int r = getifaddrs(&all) < 0 ? -errno : 0;

        for (const struct ifaddrs *i = all; r >= 0 && i; i = i->ifa_next) {
                char text[NI_MAXHOST];

                bool is_ip = i->ifa_addr && (i->ifa_addr->sa_family == AF_INET || i->ifa_addr->sa_family == AF_INET6);

                if (is_ip && getnameinfo(i->ifa_addr, sizeof(struct sockaddr_in6), text, sizeof(text), NULL, 0,
                                         NI_NUMERICHOST) == 0)
                        strlist_append(ret, text);
        }
        if (all)
                freeifaddrs(all);
        return r;
}

static int add_address(const Core *c, const char *network, json_object *answer, struct storaged_error *err)
{
        const Member *self = membership_find(c->members, c->node);
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        const char *address = self ? self->ip : "";
        int r = network ? list_addresses(&all) : 0;

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_ADDRESSES, "can't list its addresses: %s"), strerror(-r));
        if (network)
                TRY(migration_choose_address(&all, network, &address, err));
        if (!address[0])
                return error_set(err, -EADDRNOTAVAIL,
                                 MSG(ADDRESS_NOT_KNOWN, "its address is not known: name a migration network"));
        JSON_SET(answer, J_STRING("address", address));
        return 0;
}

/* Checks that this node can take the guest. *ret is {"uid", "gid", "address"?, "warnings"?}. */
static int check(Job *j, const Receiver *v, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int r = migration_check_alone(c, v->source_journal.name, &why);

        if (r >= 0)
                JSON_SET(v->args, J_STRING("definition", v->source_journal.xml));
        if (r >= 0)
                r = job_domain_call(j, "migrate-fit", NULL, v->args, ret, &why);
        if (r >= 0 && v->source_journal.is_online)
                r = job_domain_check_pools(j, json_get_string(json_get(v->args, "needs"), "xml"), &why);
        if (r >= 0)
                r = job_local_disks_check(j, &v->source_journal, &why);
        if (r >= 0 && v->source_journal.is_online)
                r = add_address(c, json_get_string(v->args, "network"), *ret, &why);
        return r < 0 ? error_quote(err, r, &why, PUBLIC_MSG(ON_NODE, "node %s: %s", node, reason), c->node, why.text)
                     : 0;
}

static int check_with_media(Job *j, const Receiver *v, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        TRY(check(j, v, ret, err));
        r = job_local_disks_compare(j, &v->source_journal, json_ensure(*ret, "warnings", json_array), &why);
        if (r < 0)
                return error_quote(err, r, &why, PUBLIC_MSG(ON_NODE, "node %s: %s", node, reason),
                                   job_get_core(j)->node, why.text);
        return 0;
}

static int prepare(Job *j, Receiver *v, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        Migration *m = &v->source_journal;
        const char *cert;
        unsigned port;

        TRY(check(j, v, ret, err));
        TRY(migration_check_alone(c, m->name, err));
        TRY(migration_enter(c, m, MIGRATION_WAITING, err));
        migration_watch(c, m->id);
        TRY(job_local_disks_allocate(j, m, err));
        JSON_SET(*ret, J_VALUE("disks", json_checked(local_disks_describe(m))));
        /*
         * Define the guest before it arrives. If libvirt can't store the first definition of a running guest, it
         * forgets the guest, and may start it again.
         */
        if (m->is_online && !m->is_transient) {
                TRY(job_domain_define(j, m->xml ?: "", err));
                TRY(job_local_disks_grant(j, m, err));
        }
        VEC_EACH (volid, &m->volumes)
                TRY(job_migration_on_volume(j, *volid, true, err));
        if (!m->is_online)
                return 0;
        TRY(job_domain_prepare_pools(j, m->name, json_get_string(json_get(v->args, "needs"), "xml"), err));
        TRY(job_relay_start(j, m,
                            &(RelaySpec) { .peer = json_get_string(v->args, "cert"),
                                           .address = json_get_string(*ret, "address"),
                                           .uid = (unsigned) json_get_uint(*ret, "uid", 0),
                                           .gid = (unsigned) json_get_uint(*ret, "gid", 0) },
                            &port, err));
        TRY(relay_get_certificate(c, &cert, err));
        JSON_SET(*ret, J_UINT("port", port), J_STRING("cert", cert));
        return 0;
}

/* --- discarding an incoming guest after a failed migration */

/* Removes this node's copy of the guest, and the migration's journal. The source aborts the migration tickets. */
static int discard(Job *j, const Migration *m, struct storaged_error *err)
{
        AUTO(freep) char *relay_error = relay_stop(job_get_core(j), m);

        if (relay_error)
                log_warning("guest %s: the relay of its migration: %s", m->name, relay_error);
        if (m->is_online)
                TRY(job_domain_do(j, m->name, DOMAIN_KILL, err));
        if (m->is_online || m->state == MIGRATION_RESUMING)
                TRY(job_domain_do(j, m->name, DOMAIN_UNDEFINE, err));
        TRY(migration_forget(job_get_core(j), m, err));
        if (m->state == MIGRATION_WAITING)
                job_local_disks_free(j, m);
        VEC_EACH (d, &m->disks)
                if (m->state == MIGRATION_RESUMING)
                        log_warning("guest %s: '%s' is kept, because the guest may have run on it", m->name, d->to);
        return 0;
}

int job_receive_end(Job *j, Migration *m, struct storaged_error *err)
{
        if (m->state <= MIGRATION_RESUMING)
                return discard(j, m, err);
        free(relay_stop(job_get_core(j), m));
        return m->state == MIGRATION_TAKEN ? migration_forget(job_get_core(j), m, err) : 0;
}

/* --- resuming the guest on the target, and committing its migration tickets */

/* Checks that no other node has taken the disks since the source stopped its copy of the guest. */
static int check_disks(Job *j, const Migration *m, struct storaged_error *err)
{
        for (size_t i = 0; i < m->volumes.n; i++) {
                AUTO(freep) VolumeRecords *v = NULL;

                TRY(job_read_records(j, m->volumes.items[i], &v, err));
                if (!volume_is_held_by(v, m->target) || v->ticket.state == TICKET_ABORTING)
                        return error_set(err, -EPERM,
                                         MSG(MIGRATION_VOLUME_ABORTED, "the migration of volume '%s' was aborted"),
                                         v->volid);
        }
        return 0;
}

/*
 * Makes the last checks before the resume, while the guest is paused and the source's copy is gone. -EPERM means that
 * the guest must never be resumed. Other errors are retried.
 */
static int before_resume(Job *j, const Migration *m, struct storaged_error *err)
{
        TRY(check_disks(j, m, err));
        return migration_get_manager()->admit(j, m->name, err);
}

/*
 * Defines the guest's checkpoints on this node. A refusal by libvirt does not fail the migration, because the guest can
 * run without them.
 */
static void set_checkpoints(Job *j, const Migration *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *args = NULL;

        if (!m->checkpoints)
                return;
        args = JSON_OBJECT(J_VALUE("checkpoints", json_object_get(m->checkpoints)));
        if (job_domain_call(j, "domain-set-checkpoints", m->name, args, NULL, &why) < 0)
                log_warning("%s; its next backup has to be a full one", why.text);
}

/*
 * Defines the guest here with the source's final definition, which includes any edits made during the migration. The
 * local definition is kept instead if a snapshot was taken on this node since the guest arrived.
 */
static int update_definition(Job *j, const Migration *m, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO(freep) char *status = NULL;
        int r = m->is_online ? job_domain_read(j, m->name, &d, err) : 0;

        if (r < 0 && r != -ESRCH)
                return r;
        r = d.is_persistent ? domain_xml_has_switched(m->xml ?: "", d.xml) : 0;
        if (r > 0 &&
            /* Compare with the running guest too, because the source's definition may be the newer one. */
            (status = domain_read_file(job_get_core(j), "run", m->name)))
                r = domain_xml_has_switched(m->xml, status);
        if (r > 0)
                log_warning("guest %s keeps its definition here, whose disks differ from those on node %s", m->name,
                            m->source);
        if (r < 0)
                return error_oom(err);
        return r > 0 ? 0 : job_domain_define(j, m->xml ?: "", err);
}

static int define(Job *j, const Migration *m, struct storaged_error *err)
{
        enum domain_action autostart = m->has_autostart ? DOMAIN_AUTOSTART_ON : DOMAIN_AUTOSTART_OFF;

        if (!m->is_transient) {
                TRY(update_definition(j, m, err));
                TRY(job_domain_do(j, m->name, autostart, err));
        }
        set_checkpoints(j, m);
        return job_migration_attach_snapshots(j, m, err);
}

/*
 * Decides which node keeps a guest whose incoming copy has ended, and may have run before that. The guest stays on this
 * node if only this node has the latest writes to its local disks, or knows of a new snapshot.
 */
static int take_ended(Job *j, const Migration *m, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = job_domain_read(j, m->name, &d, err);

        if (r < 0 && r != -ESRCH)
                return r;
        r = d.xml ? domain_xml_has_switched(m->xml ?: "", d.xml) : 0;
        if (r < 0)
                return error_oom(err);
        return r > 0 || m->disks.n > 0
                       ? before_resume(j, m, err)
                       : error_set(err, -EPERM, MSG(COPY_NODE_HAS_ENDED, "its copy on node %s has ended"), m->target);
}

static int resume_copy(Job *j, const Migration *m, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = job_domain_get(j, m->name, &d, err);

        if (r == -ESRCH || (r >= 0 && !d.is_active))
                return take_ended(j, m, err);
        if (r < 0 || d.is_running)
                return r;
        r = TRY(before_resume(j, m, err));
        return !m->was_running ? r : job_migration_resume(j, m, err);
}

/*
 * Resumes or defines the guest. Returns RECEIVE_E_REFUSED, with the reason in `err`, if the copy and the journal were
 * discarded.
 */
static int resume(Job *j, Migration *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = m->is_online ? resume_copy(j, m, err) : define(j, m, err);

        if (r >= 0)
                return migration_enter(job_get_core(j), m, MIGRATION_COMMITTING, err);
        if (r != (m->is_online ? -EPERM : -EIO))
                return r;
        r = discard(j, m, &why);
        return r < 0 ? error_quote(err, r, &why, "%s", why.text) : RECEIVE_E_REFUSED;
}

/*
 * Commits the migration tickets. This is done after the guest was resumed, so that a slow storage does not lengthen its
 * pause.
 */
static int commit(Job *j, Migration *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int defined = m->is_online ? define(j, m, &why) : 0;

        TRY(job_migration_decide(j, m, MIGRATE_COMMIT, err));
        if (defined < 0)
                return error_quote(err, defined, &why, "%s", why.text);
        return migration_enter(job_get_core(j), m, MIGRATION_SETTLING, err);
}

static int take_over(Job *j, Migration *m, struct storaged_error *err)
{
        if (m->state == MIGRATION_RESUMING && TRY(resume(j, m, err)) == RECEIVE_E_REFUSED)
                return RECEIVE_E_REFUSED;
        if (m->state == MIGRATION_COMMITTING)
                TRY(commit(j, m, err));
        if (m->state != MIGRATION_SETTLING)
                return 0;
        TRY(job_migration_revive(j, m, NULL, err));
        return migration_enter(job_get_core(j), m, MIGRATION_TAKEN, err);
}

static int take_confirmation(Job *j, Receiver *v, json_object *answer, struct storaged_error *err)
{
        AUTO(migration_deinit) Migration m = { 0 };
        Core *c = job_get_core(j);
        int r = migration_load(c, v->source_journal.id, &m, err);

        if (r == -ENOENT) {
                JSON_SET(answer, J_STRING("refused", MSG(TARGET_HAS_GIVEN_UP, "the target has given it up")));
                return 0;
        }
        if (r >= 0 && m.state == MIGRATION_WAITING) {
                m.has_autostart = v->source_journal.has_autostart;
                /*
                 * Only -ENOMEM counts as a failure, because a disk may have been removed from the definition meanwhile.
                 */
                str_assign(&m.xml, v->source_journal.xml);
                if (local_disks_rewrite(&m, err) == -ENOMEM)
                        r = error_oom(err);
                else
                        r = migration_enter(c, &m, MIGRATION_RESUMING, err);
        }
        if (r >= 0)
                r = take_over(j, &m, err);
        if (r == RECEIVE_E_REFUSED)
                JSON_SET(answer, J_STRING("refused", err->text));
        else if (m.state > MIGRATION_RESUMING) /* the background task does what is left */
                JSON_SET(answer, J_IF(r < 0, J_STRING("unfinished", err->text)), J_BOOL01("taken", true));
        else
                return r;
        (void) fault_point("migration.answer");
        return 0;
}

/* --- continuing in the background, without a request from the source */

/*
 * Returns whether the source still needs the target to take part in the migration. A source that does not answer is
 * assumed to need it. lost-peer.c decides when to give a lost source up.
 */
static bool is_awaited(Job *j, const Migration *m)
{
        const NodeCall call = {
                .node = m->source, .method = "GET", .path = { "guests", "migrations" }, .row_key = "id"
        };
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO_JSON *rows = NULL;
        const char *state;

        if (migration_has_lost_peer(c, m))
                return false;
        if (job_node_call(j, &call, &rows, &why) < 0)
                return true;
        state = json_get_string(json_find_row(rows, "id", m->id), "state");
        return str_eq(state, "sending") || str_eq(state, "handing");
}

int job_receive_continue(Job *j, Migration *m, struct storaged_error *err)
{
        int r = take_over(j, m, err);

        if (r == RECEIVE_E_REFUSED)
                log_error("guest %s: can't take it over from node %s: %s", m->name, m->source, err->text);
        if (r < 0)
                return r;
        return r == RECEIVE_E_REFUSED ? 0 : BACKGROUND_E_AGAIN;
}

bool job_receive_is_over(Job *j, const Migration *m)
{
        return (m->state == MIGRATION_WAITING || m->state == MIGRATION_TAKEN) && !is_awaited(j, m);
}

/* --- handling the source's requests */

static int run_step(Job *j, Receiver *v, json_object **ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(migration_deinit) Migration m = { 0 };
        int r;

        if (v->op == OP_CHECK)
                return check_with_media(j, v, ret, err);
        TRY(job_migration_lock(j, v->source_journal.id, LOCK_USEC, &lock, err));
        if (v->op == OP_PREPARE)
                return prepare(j, v, ret, err);
        *ret = json_empty_object();
        if (v->op == OP_RESUME)
                return take_confirmation(j, v, *ret, err);
        r = migration_load(job_get_core(j), v->source_journal.id, &m, err);
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return r;
        return job_receive_end(j, &m, err);
}

static void receiver_deinit(Receiver *v)
{
        migration_deinit(&v->source_journal);
        json_object_put(v->args);
}

int job_receive_step(Job *j, const char *op, const char *migration, const char *args, json_object **ret,
                     struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(receiver_deinit) Receiver v = { 0 };
        AUTO_JSON *journal = NULL;
        const bool is_valid = json_parse(migration, strlen(migration), &journal) >= 0 &&
                              migration_from_json(journal, &v.source_journal, NULL) >= 0 &&
                              str_eq(v.source_journal.target, c->node) &&
                              (!args || json_parse(args, strlen(args), &v.args) >= 0);

        if (!is_valid)
                return error_set_param(err, -EINVAL, "migration",
                                       MSG(NO_MIGRATION_NODE, "this is no migration to node %s"), c->node);
        while (!str_eq(receive_ops[v.op], op))
                v.op++;
        job_rename(j, NULL, v.source_journal.name);
        return run_step(j, &v, ret, err);
}
