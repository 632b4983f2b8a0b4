/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Applies administrators' changes to HA. The node that gets a request makes the change itself, under HA_LOCK, and does
 * not wait for the manager.
 */
#include "modules/ha/admin.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/textfile.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "modules/fencing/ability.h"
#include "modules/guest-domain/portable.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha-state/rules/command.h"
#include "modules/ha/adopt.h"
#include "modules/ha/losses.h"
#include "modules/ha/setup.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define REMOVAL_PATIENCE_S 2

typedef struct Texts {
        StrBuf of[HA_FILE_MAX];
} Texts;

static void texts_deinit(Texts *t)
{
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                strbuf_deinit(&t->of[i]);
}

static int apply(const HaStore *s, const HaEdit *edit, Texts *ret, struct storaged_error *err)
{
        char none[] = "", *texts[HA_FILE_MAX];

        for (size_t i = 0; i < HA_FILE_MAX; i++)
                texts[i] = s->texts[i] ?: none;
        return ha_edit_apply(edit, texts, &s->policy, ret->of, err);
}

static int make_directory(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/ha", c->paths.cluster);
        int r = fs_mkdir_p(path, 0755);

        (void) data;
        return r < 0 ? error_set(err, r, "can't create %s/ha: %s", c->paths.cluster, fs_strerror(r)) : 0;
}

/* An edit sees a file only up to its first NUL byte, so writing it would lose the rest. */
static int check_no_nul_byte(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &(ClusterFileType) { name }, &bytes, &len, err));
        const int r = textfile_read(bytes, len, 0, &file);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), name, strerror(-r));
        return file.nul_line > 0 ? error_set(err, -EBADMSG, "%s: " TEXTFILE_NUL_MESSAGE, name, file.nul_line) : 0;
}

static int write_texts(Job *j, const HaStore *s, const Texts *t, struct storaged_error *err)
{
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                if (!str_eq(t->of[i].data, s->texts[i] ?: ""))
                        TRY(check_no_nul_byte(j, ha_file_names[i], err));
        TRY(job_in_io_thread(j, make_directory, NULL, err));
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                if (!str_eq(t->of[i].data, s->texts[i] ?: ""))
                        TRY(job_write_file(j, &(ClusterFileType) { ha_file_names[i], HA_LOCK }, s->lock, t->of[i].data,
                                           err));
        return 0;
}

static const char *get_pair(const HaEdit *edit, const char *key)
{
        for (size_t i = 0; i < edit->n_pairs; i++)
                if (str_eq(edit->pairs[i].key, key))
                        return edit->pairs[i].value;
        return NULL;
}

/*
 * Prepares the guest for HA if its resource is new or has new volumes. That turns the guest's autostart off, so all
 * checks are made first. If `ret_xml` is NULL, only the checks are made.
 */
static int adopt(Job *j, const HaEdit *edit, StrList *warnings, char **ret_xml, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(ha_config_deinit) HaConfig after = { 0 };
        AUTO(texts_deinit) Texts t = { 0 };
        const StrBuf *text = &t.of[HA_FILE_RESOURCES];
        const HaSection *resource;
        char what[160];

        TRY(job_ha_store_load(j, &s, err));
        TRY(apply(&s, edit, &t, err));
        if (ha_config_parse(&after, HA_FILE_RESOURCES, text->data, text->len) < 0)
                return error_oom(err);
        resource = ha_config_find(&after, HA_FILE_RESOURCES, edit->id);
        if (edit->kind == HA_EDIT_SET)
                return job_ha_adopt(j, resource, true, warnings, ret_xml, err);
        (void) snprintf(what, sizeof(what), "add %s", edit->id);
        TRY(job_ha_check_setup(j, what, err));
        TRY(job_fencing_check_undo(j, what, err));
        return job_ha_adopt(j, resource, edit->accepts_softdog, warnings, ret_xml, err);
}

static bool may_be_running(enum ha_state state)
{
        return state != HA_STATE_NEW && state != HA_STATE_STOPPED && state != HA_STATE_RECOVERY &&
               state != HA_STATE_ERROR;
}

/*
 * Refuses to remove a volume from the configuration of a systemd unit that may be running. A failover would then not
 * wait for that volume's storage to fence the node, and nothing would release the volume.
 */
static int check_volumes(const HaStore *s, int resource, const HaEdit *edit, struct storaged_error *err)
{
        const StrList *old = &s->policy.resources[resource].section->volumes;
        const char *volumes = get_pair(edit, "volumes");
        AUTO(strlist_deinit) StrList kept = STRLIST_INIT;

        if (!volumes && edit->unset && strstr(edit->unset, "volumes"))
                volumes = "";
        if (!volumes || !ha_store_is_managed(s, resource) || !may_be_running(s->records[resource].state))
                return 0;
        if (strlist_split(&kept, volumes, ",; ") < 0)
                return error_oom(err);
        for (size_t i = 0; i < old->n; i++)
                if (!strlist_has(&kept, old->items[i]))
                        return error_set(err, -EBUSY,
                                         MSG(MAY_STILL_USE_VOLUME,
                                             "%s may still use volume '%s': set its state to stopped first"),
                                         edit->id, old->items[i]);
        return 0;
}

static int check_set(const HaStore *s, const HaEdit *edit, struct storaged_error *err)
{
        const bool deletes_domain = edit->unset && strstr(edit->unset, "domain");
        int i = ha_policy_find_resource(&s->policy, edit->id);
        const char *state = get_pair(edit, "state"), *domain = get_pair(edit, "domain");

        if (i == HA_NONE)
                return 0;
        if (s->records[i].state == HA_STATE_ERROR && state && !str_eq(state, "disabled"))
                return error_set(err, -EBUSY,
                                 MSG(SERVICE_ERROR_STATE_MUST_DISABLED,
                                     "service '%s' in error state, must be disabled and fixed first"),
                                 edit->id);
        if ((domain && !str_eq(domain, ha_resource_get_name(s->policy.resources[i].section))) || deletes_domain)
                return error_set_param(
                        err, -EINVAL, "domain",
                        MSG(DOMAIN_FIXED_REMOVE_ADD_AGAIN, "the domain of %s is fixed: remove it and add it again"),
                        edit->id);
        return check_volumes(s, i, edit, err);
}

static int break_lock(Core *c, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        /* If the lock can't be broken, the caller waits for it. */
        (void) cluster_lock_break_idle(c->paths.cluster, 0, HA_LOCK, REMOVAL_PATIENCE_S);
        return 0;
}

/*
 * Takes HA_LOCK for the removal of a resource. If the lock's holder is inactive, the lock is broken, because a hung
 * storaged must not prevent the removal. That is safe: the hung storaged's writes fail once it has lost the lock.
 */
static int lock_for_removal(Job *j, HaStore *s, struct storaged_error *err)
{
        int r = job_lock(j, HA_LOCK, false, REMOVAL_PATIENCE_S * USEC_PER_SEC, &s->lock, err);

        if (r >= 0)
                return job_ha_store_load(j, s, err);
        if (r != -ETIMEDOUT)
                return r;
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        if (membership_is_majority(job_get_core(j)->members))
                TRY(job_in_io_thread(j, break_lock, NULL, err));
        return job_ha_store_lock(j, s, err);
}

static bool has_definition(Job *j, const char *id)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(ha_definition_deinit) HaDefinition d = { 0 };

        return job_ha_definition_identify(j, id, &d, &ignored) >= 0 && (d.is_separate || d.uuid[0]);
}

/* Removes a resource's files, but keeps a local copy of its definition, because the guest's node may be dead. */
static int forget(Job *j, const HaStore *s, const char *id, struct storaged_error *err)
{
        AUTO(freep) char *xml = NULL;

        TRY(job_ha_definition_read(j, id, &xml, err));
        if (xml)
                TRY(definition_set_aside(job_get_core(j), id, "removed", xml, err));
        return job_ha_store_forget(j, s, id, err);
}

/* Whether the edit can take nodes away from a resource that exists. */
static bool may_restrict(const HaEdit *edit)
{
        if (edit->kind == HA_EDIT_REMOVE)
                return false;
        return edit->file != HA_FILE_RESOURCES || (edit->kind == HA_EDIT_SET && get_pair(edit, "group"));
}

/* Makes the checks that need no lock, and collects the warnings. With `ret_xml`, it also adopts the guest. */
static int prepare_edit(Job *j, const HaEdit *edit, StrList *warnings, char **ret_xml, struct storaged_error *err)
{
        if ((edit->file == HA_FILE_RESOURCES && edit->kind == HA_EDIT_ADD) || get_pair(edit, "volumes"))
                TRY(adopt(j, edit, warnings, ret_xml, err));
        return warnings && may_restrict(edit) ? job_ha_predict_losses(j, &(HaChange) { .edit = edit }, warnings, err)
                                              : 0;
}

int job_ha_try_edit(Job *j, const HaEdit *edit, StrList *warnings, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(texts_deinit) Texts t = { 0 };

        TRY(prepare_edit(j, edit, warnings, NULL, err));
        TRY(job_ha_store_load(j, &s, err));
        TRY(apply(&s, edit, &t, err));
        return edit->file == HA_FILE_RESOURCES && edit->kind == HA_EDIT_SET ? check_set(&s, edit, err) : 0;
}

int job_ha_configure(Job *j, const HaEdit *edit, StrList *warnings, struct storaged_error *err)
{
        bool is_resource = edit->file == HA_FILE_RESOURCES, is_new = is_resource && edit->kind == HA_EDIT_ADD;
        bool is_removal = is_resource && edit->kind == HA_EDIT_REMOVE;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(texts_deinit) Texts t = { 0 };
        AUTO(freep) char *xml = NULL;
        bool lacks_section;
        int r;

        TRY(prepare_edit(j, edit, warnings, &xml, err));
        r = is_removal ? lock_for_removal(j, &s, err) : job_ha_store_lock(j, &s, err);
        /*
         * Ignore a damaged record, which must not prevent the resource's removal. The configuration files are loaded
         * before the records, so they are available.
         */
        if (r == -EBADMSG && is_removal && s.policy.n_resources > 0) {
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
                r = 0;
        }
        if (r == 0)
                r = apply(&s, edit, &t, err);
        lacks_section = r == -ENOENT && s.lock;
        if (is_removal && lacks_section && has_definition(j, edit->id)) { /* the section was deleted by hand */
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
                return forget(j, &s, edit->id, err);
        }
        TRY(r);
        if (is_resource && edit->kind == HA_EDIT_SET)
                TRY(check_set(&s, edit, err));
        if (is_new)
                TRY(forget(j, &s, edit->id, err));
        /* Publish the UUID now, as another domain of this name may appear before the manager has found the guest. */
        if (is_new && xml)
                TRY(job_ha_definition_link(j, edit->id, xml, s.lock, err));
        TRY(write_texts(j, &s, &t, err));
        if (is_removal) {
                struct storaged_error ignored = STORAGED_ERROR_INIT; /* a leftover record does no harm */

                (void) forget(j, &s, edit->id, &ignored);
        }
        return 0;
}

int job_ha_set_domain(Job *j, const char *id, const char *name, struct storaged_error *err)
{
        const struct storaged_pair pair = { "domain", name };
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(texts_deinit) Texts t = { 0 };
        int own, other;

        TRY(job_ha_store_lock(j, &s, err));
        own = ha_store_find(&s, id);
        if (own == HA_NONE || s.records[own].owner != s.self)
                return ha_ownership_refuse(job_get_core(j), err);
        other = ha_store_find(&s, name);
        if (other != HA_NONE && other != own)
                return error_set(err, -EEXIST,
                                 MSG(ALREADY_HA_RESOURCE_RENAME,
                                     "'%s' is already the HA resource %s: rename it with virsh domrename"),
                                 name, s.policy.resources[other].section->id);
        TRY(apply(&s, &(HaEdit) { HA_EDIT_SET, HA_FILE_RESOURCES, id, .pairs = &pair, .n_pairs = 1 }, &t, err));
        return write_texts(j, &s, &t, err);
}

/* --- administrators' commands, such as moving a resource or confirming that a node is off */

int ha_locate_node(const HaPolicy *p, const char *param, const char *name, struct storaged_error *err)
{
        int node = ha_policy_find_node(p, name);

        return node != HA_NONE ? node
                               : error_set_param(err, -EINVAL, param,
                                                 MSG(NO_SUCH_CLUSTER_NODE, "no such cluster node '%s'"), name);
}

static int locate_resource(const HaView *v, const char *id, struct storaged_error *err)
{
        const int r = ha_policy_find_resource(&v->store.policy, id);

        return r != HA_NONE
                       ? r
                       : error_set(err, -ENOENT, MSG(RESOURCE_NOT_HA_MANAGED, "resource '%s' is not HA managed"), id);
}

static int lock_resource(Job *j, const char *id, HaView *v, struct storaged_error *err)
{
        TRY(job_ha_view_lock(j, v, err));
        return locate_resource(v, id, err);
}

static json_object *describe_move(const HaPolicy *p, const HaDecision *d, int resource, int node)
{
        AUTO_JSON *along = json_array();

        VEC_EACH (i, &p->resources[resource].bundle->members)
                if (*i != resource && d->records[*i].wish == node)
                        json_array_append(along, json_string(p->resources[*i].section->id));
        return JSON_OBJECT(J_STRING("sid", p->resources[resource].section->id),
                           J_STRING("requested-node", p->nodes[node]),
                           J_IF(json_object_array_length(along) > 0, J_VALUE("comigrated-resources", TAKE(along))));
}

int job_ha_move(Job *j, const char *id, const char *node, bool is_live, json_object **ret, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        int i, to;

        i = TRY(lock_resource(j, id, &v, err));
        to = TRY(ha_locate_node(&v.store.policy, "node", node, err));
        TRY(ha_command_move(&v.cluster, i, to, is_live, &d, err));
        TRY(job_ha_view_write(j, &v, &d, err));
        *ret = describe_move(&v.store.policy, &d, i, to);
        return 0;
}

int job_ha_list_targets(Job *j, const char *id, bool is_live, json_object **ret, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };

        TRY(job_ha_view_load(j, &v, err));
        const int resource = TRY(locate_resource(&v, id, err));
        *ret = json_array();
        for (int node = 0; node < v.store.policy.n_nodes; node++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(ha_decision_deinit) HaDecision unused = { 0 };

                (void) ha_command_move(&v.cluster, resource, node, is_live, &unused, &why);
                json_array_append(
                        *ret, JSON_OBJECT(J_STRING("node", v.store.policy.nodes[node]), J_TEXT("reason", why.text)));
        }
        return 0;
}

int job_ha_stop(Job *j, const char *id, unsigned timeout_s, struct storaged_error *err)
{
        const HaEdit edit = { HA_EDIT_SET, .id = id, .pairs = &(struct storaged_pair) { "state", "stopped" },
                              .n_pairs = 1 };
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        AUTO(texts_deinit) Texts t = { 0 };
        int i = TRY(lock_resource(j, id, &v, err));

        TRY(ha_command_stop(&v.cluster, i, timeout_s, &d, err));
        TRY(apply(&v.store, &edit, &t, err));
        TRY(job_ha_view_write(j, &v, &d, err));
        if (v.store.policy.resources[i].section->request == HA_REQUEST_DISABLED)
                return 0;
        return write_texts(j, &v.store, &t, err);
}

int job_ha_set_maintenance(Job *j, const char *node, bool is_on, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        int i;

        TRY(job_ha_view_lock(j, &v, err));
        i = TRY(ha_locate_node(&v.store.policy, "node", node, err));
        TRY(ha_command_maintenance(&v.cluster, i, is_on, &d, err));
        return job_ha_view_write(j, &v, &d, err);
}

int job_ha_confirm_off(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        int i;

        TRY(job_ha_view_lock(j, &v, err));
        i = TRY(ha_locate_node(&v.store.policy, "node", node, err));
        TRY(ha_command_confirm_off(&v.cluster, i, &d, err));
        TRY(job_ha_view_write(j, &v, &d, err));
        /*
         * Tell the membership code directly that the node is off, because no HA agent reads the node's record while
         * there are no HA resources.
         */
        membership_set_confirmed_off(job_get_core(j)->members, node, true);
        return 0;
}

int job_ha_set_mode(Job *j, enum ha_mode mode, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };

        if (mode == HA_ARMED && ha_is_used(job_get_core(j)))
                TRY(job_ha_check_setup(j, "arm HA", err));
        TRY(job_ha_store_lock(j, &s, err));
        TRY(ha_command_check_mode(s.mode, mode, err));
        return job_ha_store_write_mode(j, &s, mode, err);
}
