/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adopts a guest, that is, prepares it to become an HA resource. A dry run on all nodes comes first, so a refusal
 * changes nothing.
 */
#include "modules/ha/adopt.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/everywhere.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha/agent/runner.h"
#include "modules/ha/lasting-locks.h"
#include "modules/ha/setup.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static int adopt(Job *j, const HaAdoption *a, HaGuest *guest, json_object **ret, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        AUTO_JSON *storages = json_array();
        AUTO(domain_deinit) Domain domain = { 0 };
        AUTO(strlist_deinit) StrList lasting = STRLIST_INIT;
        HaSighting seen = { 0 };
        const bool needs_definition = a->with_definition && !a->is_dry_run;
        const char *locked;

        TRY(guest->runner->find(j, guest, false, &seen, err));
        TRY(guest->runner->adopt(j, guest, a->is_dry_run, &profile, err));
        if (needs_definition && profile.is_known && guest->runner == &ha_domain_runner)
                TRY(job_domain_read(j, guest->name, &domain, err));
        VEC_EACH (storage, &profile.storages)
                alloc_check(json_push_unique(storages, *storage) >= 0);
        ha_list_lasting_locks(job_get_core(j), &lasting);
        locked = ha_find_lasting_lock(job_get_core(j), &lasting,
                                      guest->runner == &ha_domain_runner ? &profile.volumes : &guest->volumes);
        *ret = JSON_OBJECT(J_VALUE("storages", TAKE(storages)), J_STRING("lasting-lock", locked),
                           J_STRING("xml", domain.xml), J_BOOL01("found", profile.is_known),
                           J_BOOL01("running", seen.pid > 0), J_UINT("memory", profile.memory));
        return 0;
}

int job_ha_adopt_here(Job *j, const HaAdoption *adoption, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        AUTO(ha_guest_deinit) HaGuest guest = { 0 };
        AUTO(freep) char *id = NULL;

        TRY(ha_resource_id_parse(adoption->id, &id, err));
        job_rename(j, NULL, id);
        alloc_check(strlist_split(&volumes, adoption->volumes ?: "", ",") >= 0);
        ha_guest_set(&guest, &(HaSection) { .type = str_skip(id, "unit:") ? HA_TYPE_UNIT : HA_TYPE_VM,
                                            .id = id,
                                            .domain = (char *) adoption->domain,
                                            .volumes = volumes });
        return adopt(j, adoption, &guest, ret, err);
}

/*
 * Returns 1 if a command has removed the resource, else 0. A command deletes the record under the lock, whereas a
 * mistake in resources.cfg leaves the record.
 */
static int was_removed(Job *j, const char *id, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(freep) char *name = NULL;
        AUTO_JSON *record = NULL;

        if (record_name(id, &name) < 0)
                return error_oom(err);
        TRY(job_ha_store_lock(j, &s, err));
        TRY(job_record_read(j, &ha_guest_record_kind, name, &record, err));
        return !record && ha_store_find(&s, id) == HA_NONE;
}

static int give_back_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const HaGuest *guest = data;

        (void) ret;
        if (TRY(was_removed(j, guest->id, err)) == 0)
                return 0;
        return job_domain_do(j, guest->name, DOMAIN_AUTOSTART_ON, err);
}

static void on_given_back(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ESRCH)
                log_warning("a former HA guest will not start at a boot: %s", err->text);
}

static void free_guest(void *guest)
{
        ha_guest_deinit(guest);
        free(guest);
}

void ha_give_back(Core *c, const char *id, const char *name)
{
        const HaSection section = { .type = HA_TYPE_VM, .id = (char *) id, .domain = (char *) name };
        HaGuest *guest = xcalloc(1, sizeof(*guest));

        ha_guest_set(guest, &section);
        job_begin(c,
                  &(JobSpec) {
                          .name = "autostart", .id = id, .run = give_back_run, .data = guest, .free_data = free_guest },
                  on_given_back, NULL);
}

/* --- asking all nodes about the guest, from the node that adds the resource */

static int ask(Job *j, const HaSection *s, const StrList *nodes, bool is_dry_run, Answers *ret,
               struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(freep) char *volumes = strlist_join(&s->volumes, ",");

        everywhere_add_param(&form, "sid", s->id);
        everywhere_add_param(&form, "dry-run", is_dry_run ? "1" : "0");
        if (s->domain)
                everywhere_add_param(&form, "domain", s->domain);
        if (volumes && volumes[0])
                everywhere_add_param(&form, "volumes", volumes);
        if (!volumes || strbuf_error(&form) < 0)
                return error_oom(err);
        return job_ask(j, &(EverywhereCall) { (const char *const *) nodes->items, "POST", "/ha-adopt", form.data }, ret,
                       err);
}

/* Chooses the answer of the guest's node: the only node that defines the domain, or that runs the unit. */
static int choose(const HaSection *s, const Answers *answers, const NodeAnswer **ret, struct storaged_error *err)
{
        const char *key = s->type == HA_TYPE_UNIT ? "running" : "found";
        const NodeAnswer *first = NULL;

        for (const NodeAnswer *a = answers->items; a < answers->items + answers->n; a++) {
                if (!json_get_bool(a->data, key, false))
                        continue;
                if (first)
                        return error_set(err, -EINVAL,
                                         "can't add %s: it is %s on nodes '%s' and '%s': %s on one of them", s->id,
                                         s->type == HA_TYPE_UNIT ? "running" : "defined", first->node, a->node,
                                         s->type == HA_TYPE_UNIT ? MSG(STOP_IT, "stop it")
                                                                 : MSG(RUN_VIRSH_UNDEFINE, "run virsh undefine"));
                first = a;
        }
        if (!first && s->type == HA_TYPE_VM)
                return error_set(err, -ENOENT,
                                 MSG(CANNOT_ADD_NO_ONLINE_NODE_LIBVIRT,
                                     "can't add %s: no online node has a libvirt domain '%s'"),
                                 s->id, ha_resource_get_name(s));
        *ret = first ?: answers->items;
        return 0;
}

static void warn_of_lock(const HaSection *resource, const Answers *answers, StrList *warnings)
{
        VEC_EACH (a, answers) {
                const char *storage = json_get_string(a->data, "lasting-lock");
                AUTO(freep) char *text = NULL;

                if (!storage)
                        continue;
                text = xasprintf(MSG(CANNOT_FAIL_OVER, "%s can't fail over: " LASTING_LOCK_TEXT), resource->id,
                                 storage);
                if (!strlist_has(warnings, text))
                        strlist_append(warnings, text);
        }
}

int job_ha_adopt(Job *j, const HaSection *resource, bool accepts_softdog, StrList *warnings, char **ret_xml,
                 struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList online = STRLIST_INIT, home = STRLIST_INIT;
        AUTO(answers_deinit) Answers checked = { 0 }, changed = { 0 };
        const NodeAnswer *chosen = NULL;

        MEMBER_EACH (m, job_get_core(j)->members)
                if (m->is_online || m->is_local)
                        strlist_append(&online, m->name);
        TRY(ask(j, resource, &online, true, &checked, err));
        TRY(choose(resource, &checked, &chosen, err));
        if (!accepts_softdog)
                TRY(job_ha_check_softdog(j, resource->id, json_get(chosen->data, "storages"), err));
        warn_of_lock(resource, &checked, warnings);
        strlist_append(&home, chosen->node);
        if (resource->type == HA_TYPE_VM && ret_xml)
                TRY(ask(j, resource, &home, false, &changed, err));
        if (changed.n > 0)
                str_assign(ret_xml, json_get_string(changed.items[0].data, "xml"));
        return 0;
}
