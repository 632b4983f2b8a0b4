/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that Proxmox VE has loaded storaged's plugin. The plugin replaces built-in classes in a way that Proxmox VE
 * does not document, so an installed package proves nothing. The program pve-check therefore loads Proxmox VE's library
 * and inspects it. That takes a second, so a successful result is cached until the library or a plugin changes, for a
 * few minutes at most. A failure is never cached, so that a repair takes effect at once.
 */
#include "modules/proxmox/host.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/thread.h"
#include "core/nodes/everywhere.h"
#include "modules/guest/inventory.h"
#include "modules/proxmox/module-state.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PVE_CHECK "/usr/share/storaged/pve-check"
#define CHECK_TIMEOUT_S 20
#define KEEP_USEC (600 * USEC_PER_SEC)

bool pve_has_package(const Core *c)
{
        return core_has_file(c, PVE_CHECK);
}

/* --- checking the plugin on this node */

/*
 * Returns a text that changes when the answer of pve-check may change, or NULL if memory is short. The caller frees it.
 */
static char *make_stamp(const Core *c)
{
        static const char *const names[] = { PVE_CHECK,
                                             "/usr/share/perl5/PVE/Storage/Plugin.pm",
                                             "/usr/share/perl5/PVE/QemuServer.pm",
                                             "/usr/share/perl5/PVE/SectionConfig.pm",
                                             "/usr/share/perl5/PVE/Storage.pm",
                                             "/usr/share/perl5/PVE/Storage/Custom",
                                             "/usr/share/perl5/PVE/Storage/Custom/StoragedPlugin.pm" };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_addf(&b, "%" PRIu64, (uint64_t) (now_usec() / KEEP_USEC));
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
                AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, names[i]);
                FsSeen seen = { 0 };

                if (fs_look(path, &seen) == -ENOMEM)
                        return NULL;
                strbuf_addf(&b, " %" PRIu64 ":%" PRIu64 ":%" PRIu64, seen.inode, seen.bytes, seen.mtime_ns);
        }
        return strbuf_take(&b);
}

static int run_check(Job *j, json_object *state, struct storaged_error *err)
{
        static const char *const members[] = { "api", "plugin", "types", "problems", "limits", NULL };
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO(freep) char *program = NULL;
        AUTO_JSON *said = NULL;

        program = xasprintf("%s" PVE_CHECK, job_get_core(j)->paths.root);
        TRY(job_run(j, (const char *const[]) { program, NULL }, CHECK_TIMEOUT_S, &result, err));
        if (result.status != 0 || json_parse(result.out, result.out_len, &said) < 0 || !json_get(said, "types"))
                return error_set(err, -EPROTO,
                                 MSG(GAVE_NO_VALID_ANSWER, PVE_CHECK " gave no valid answer (exit status %d): %s"),
                                 result.status, result.last_error);
        return json_copy_members(state, said, members) < 0
                       ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"))
                       : 0;
}

int job_pve_probe(Job *j, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        bool is_host = pve_is_host(c), is_installed = is_host && pve_has_package(c);
        AUTO_JSON *state = json_empty_object();
        AUTO(freep) char *stamp = make_stamp(c);

        if (!stamp)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        JSON_SET(state, J_BOOL01("pve", is_host), J_BOOL01("installed", is_installed));
        if (is_installed && json_get(proxmox_module_state(c)->pve_state, stamp)) {
                *ret = json_object_get(json_get(proxmox_module_state(c)->pve_state, stamp));
                return 0;
        }
        if (is_installed)
                TRY(run_check(j, state, err));
        json_object_put(TAKE(proxmox_module_state(c)->pve_state));
        if (is_installed && pve_judge(state, c->node, NULL, &why) >= 0) {
                proxmox_module_state(c)->pve_state = JSON_OBJECT(J_VALUE(stamp, json_object_get(state)));
        }
        *ret = TAKE(state);
        return 0;
}

int pve_judge(json_object *state, const char *node, const char *type, struct storaged_error *err)
{
        const char *problem = json_object_get_string(json_get_row(json_get(state, "problems"), 0));
        json_object *types = json_get(state, "types");

        if (!json_get_bool(state, "pve", true))
                return 0;
        if (!json_get_bool(state, "installed", false))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(NODE_LACKS_STORAGED_PLUGIN_PVE,
                                     "node '%s' lacks storaged's plugin for Proxmox VE: " PVE_INSTALL_ADVICE),
                                 node);
        if (problem || !json_get_string(state, "plugin"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGED_PLUGIN_PVE_NOT_WORK_NODE,
                                     "storaged's plugin for Proxmox VE does not work on node '%s': %.400s"),
                                 node,
                                 problem ? problem
                                         : MSG(NOT_LOADED_REINSTALL_PACKAGE,
                                               "it is not loaded; reinstall the package storaged-pve"));
        if (type && !json_get_bool(types, type, false))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(PLUGIN_PVE_NOT_SERVE_TYPE_NODE,
                                     "storaged's plugin for Proxmox VE does not serve type '%s' on node '%s'"),
                                 type, node);
        return 0;
}

/* --- requiring the plugin on all nodes */

static int judge_answer(const NodeAnswer *a, const char *type, struct storaged_error *err)
{
        if (a->data)
                return pve_judge(a->data, a->node, type, err);
        return error_quote(err, -EHOSTUNREACH, &a->err,
                           MSG(CANNOT_CHECK_STORAGED_PLUGIN_PVE,
                               "can't check storaged's plugin for Proxmox VE on node '%s': %.400s"),
                           a->node, a->err.text);
}

int job_pve_require(Job *j, const char *type, StrList *offline, struct storaged_error *err)
{
        EverywhereCall call = { .method = "GET", .path = "/pve" };
        AUTO(strlist_deinit) StrList online = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        MEMBER_EACH (m, job_get_core(j)->members) {
                if (!m->is_online && !offline)
                        return error_set(err, -EHOSTDOWN,
                                         MSG(OFFLINE_STORAGED_PLUGIN_PVE,
                                             "node '%s' is offline, so storaged's plugin for "
                                             "Proxmox VE can't be checked there: start that node"),
                                         m->name);
                strlist_append(m->is_online ? &online : offline, m->name);
        }
        call.nodes = (const char *const *) online.items;
        r = job_ask(j, &call, &answers, err);
        for (size_t i = 0; r != -ECANCELED && i < answers.n; i++)
                if (judge_answer(&answers.items[i], type, err) < 0)
                        return err->code;
        return r;
}

int job_pve_require_for_locks(Job *j, const char *vg, const char *locking, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (str_eq(locking, "none") || !pve_is_host(job_get_core(j)))
                return 0;
        r = job_pve_require(j, VOLUME_GROUP_PLUGIN, NULL, &why);
        return r >= 0 ? 0
                      : error_quote(err, r, &why,
                                    "volume group \"%s\": " MSG(
                                            PVE_OWN_CODE_CANNOT_MIGRATE_GUESTS_GROUP,
                                            "Proxmox VE's own code can't migrate guests on a group with %s locks, and "
                                            "%.600s. A group with --locking none needs no plugin"),
                                    vg, locking, why.text);
}
