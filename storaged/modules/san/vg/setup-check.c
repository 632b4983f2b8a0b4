/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The dry run of a LUN's setup. It changes nothing, and reports a result for each field and each node. */
#include <errno.h>

#include "base/try.h"
#include "core/config/config.h"
#include "core/module.h"
#include "core/storage/action.h"
#include "core/storage/dry-run-result.h"
#include "core/storage/vg-nodes.h"
#include "modules/proxmox/host.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/setup.h"
#include "modules/san/vg/vg-blank.h"
#include "modules/san/vg/vg.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int setup_get_pairs(json_object *plan, Pairs *ret)
{
        TRY(pairs_add(ret, "vgname", json_get_string(plan, "vgname")));
        json_object_object_foreach (json_get(plan, "properties"), key, value)
                if (value)
                        TRY(pairs_add(ret, key, json_object_get_string(value)));
        /* Mark the storage as shared even on a single node, because other nodes may join later. */
        return pairs_get(ret, "shared") ? 0 : pairs_add(ret, "shared", "1");
}

const char *setup_get_nodes(json_object *plan)
{
        return json_get_string(json_get(plan, "properties"), "nodes");
}

int setup_check_storage(const Core *c, json_object *plan, struct storaged_error *err)
{
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        AUTO(freep) char *text = NULL;

        if (setup_get_pairs(plan, &pairs) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return config_add(c->config, c->schema, "lvm", json_get_string(plan, "storage"), pairs.items, pairs.n, &text,
                          err);
}

static int check_fields(Job *j, json_object *plan, json_object *verdict, struct storaged_error *err)
{
        const char *storage = json_get_string(plan, "storage");
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        const Core *c = job_get_core(j);
        int r;

        if (setup_get_pairs(plan, &pairs) < 0 ||
            config_check_fields(c->config, schema_find(c->schema, "lvm"), storage, pairs.items, pairs.n,
                                dry_run_result_refuse_field, verdict) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = job_check_no_setup(j, storage, err);
        if (r != -EEXIST)
                return r;
        dry_run_result_refuse_field(verdict, err);
        return 0;
}

/*
 * Checks whether one node could use the LUN. `matrix` says how each node sees each LUN; the other nodes in it are
 * ignored.
 */
static int check_node(json_object *plan, const StrList *bystanders, json_object *matrix, json_object *node,
                      json_object *verdict)
{
        static const char *const shown[] = { "n_paths", "n_active", "size", NULL };
        const VgLunNeeds needs = { json_get_string(plan, "wipe"), (uint32_t) json_get_uint(plan, "paths", 0),
                                   .will_allow = true, .bystanders = bystanders };
        const char *name = json_get_string(node, "node"), *wwid = json_get_string(plan, "wwid");
        json_object *row;
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;
        AUTO_JSON *part = json_empty_object();

        json_set_or_null(part, "luns", json_object_get(json_get(matrix, "luns")));
        json_array_append(json_ensure(part, "nodes", json_array), json_object_get(node));
        if (vg_check_lun(part, wwid, &needs, NULL, &reasons) < 0)
                return -ENOMEM;
        if (reasons.len == 0 && strlist_has(bystanders, name))
                return 0;
        row = dry_run_result_get_node(verdict, name);
        if (reasons.len > 0)
                dry_run_result_refuse_node(row, reasons.data, NULL);
        return json_copy_members(row, json_get(json_get(luns_find_in(matrix, wwid), "nodes"), name), shown);
}

/* An earlier verdict on the array is no objection to a setup that tests the array again. */
static int check_array(Job *j, json_object *plan, json_object *lun, struct storaged_error *err)
{
        if (json_get_bool(plan, "test", false))
                return MODULES_CHECK(check_lun_not_tested, j, json_get_string(plan, "wwid"), err);
        return job_vg_check_test(j, lun, err);
}

/* One node of the storage reads the LUN, unless it is refused already. */
static int check_blank(Job *j, json_object *plan, const StrList *bystanders, json_object *lun, json_object *verdict,
                       struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList users = STRLIST_INIT;

        JSON_EACH (row, json_get(verdict, "nodes"))
                if (json_get(row, "reason"))
                        return 0;
        TRY(vg_list_other_members(job_get_core(j), bystanders, &users, err));
        if (users.n > 0 && job_vg_check_blank(j, lun, users.items[0], json_get_string(plan, "wipe"), &why) < 0)
                dry_run_result_refuse_node(dry_run_result_get_node(verdict, users.items[0]), why.text, NULL);
        return job_check_stop(j, err);
}

static int check_lun(Job *j, json_object *plan, const StrList *bystanders, json_object *verdict,
                     struct storaged_error *err)
{
        const char *wwid = json_get_string(plan, "wwid");
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf unused = STRBUF_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *node;
        bool is_open = false;

        TRY(job_vg_read_lun(j, wwid, &matrix, err));
        if (vg_check_lun(matrix, wwid, &(VgLunNeeds) { 0 }, &is_open, &unused) >= 0 && is_open) {
                /*
                 * The LUN is open, so read its state again: LVM or udev may have opened it only for a moment, to scan
                 * it.
                 */
                json_object_put(TAKE(matrix));
                TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
        }
        /* Check for guests before advising to erase the LUN. A node that does not answer is refused below. */
        if (check_array(j, plan, luns_find_in(matrix, wwid), &why) < 0 ||
            job_lun_check_guests(j, luns_find_in(matrix, wwid), LUN_TAKEN, &why) == -EBUSY)
                dry_run_result_refuse_node(dry_run_result_get_node(verdict, job_get_core(j)->node), why.text, NULL);
        for (size_t i = 0; (node = json_get_row(json_get(matrix, "nodes"), i)); i++)
                if (check_node(plan, bystanders, matrix, node, verdict) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return check_blank(j, plan, bystanders, luns_find_in(matrix, wwid), verdict, err);
}

static int check_locking(Job *j, json_object *plan, const StrList *bystanders, json_object *verdict,
                         struct storaged_error *err)
{
        const char *vg = json_get_string(plan, "vgname");
        JobAction action = { .type = "lvm",
                             .action = "lock-check",
                             .is_question = true,
                             .args = { { "locking", json_get_string(plan, "locking") }, { "vgname", vg } } };
        struct storaged_error exists = STORAGED_ERROR_INIT, in_dev = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_act(j, &action, &answers, err);

        (void) error_set_param(&exists, -EEXIST, "vgname",
                               PUBLIC_MSG(VG_EXISTS, "volume group \"%s\" exists already", vg), vg);
        (void) error_set_param(&in_dev, -EEXIST, "vgname",
                               MSG(VG_NAME_IN_DEV, "/dev/%s exists: choose another name for the volume group"), vg);
        for (size_t i = 0; i < answers.n; i++) {
                const NodeAnswer *a = &answers.items[i];

                if (strlist_has(bystanders, a->node))
                        continue;
                if (a->err.code < 0)
                        dry_run_result_refuse_node(dry_run_result_get_node(verdict, a->node), a->err.text, NULL);
                if (json_get_bool(a->data, "exists", false))
                        dry_run_result_refuse_field(verdict, &exists);
                if (json_get_bool(a->data, "in-dev", false))
                        dry_run_result_refuse_field(verdict, &in_dev);
        }
        return answers.n > 0 ? 0 : r;
}

int job_setup_check(Job *j, json_object *plan, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList bystanders = STRLIST_INIT;
        AUTO_JSON *verdict = dry_run_result_new();

        JSON_SET(verdict, J_STRING("locking", json_get_string(plan, "locking")));
        TRY(check_fields(j, plan, verdict, err));
        TRY(vg_list_bystanders(job_get_core(j), json_get_string(plan, "vgname"), setup_get_nodes(plan), &bystanders,
                               err));
        if (!dry_run_result_has_errors(verdict))
                TRY(check_lun(j, plan, &bystanders, verdict, err));
        /* The group's name is checked whatever is wrong with the storage, because a wizard asks for it first. */
        if (!json_get(json_get(verdict, "errors"), "vgname"))
                TRY(check_locking(j, plan, &bystanders, verdict, err));
        if (!dry_run_result_has_errors(verdict) &&
            job_pve_require_for_locks(j, json_get_string(plan, "vgname"), json_get_string(plan, "locking"), &why) < 0)
                dry_run_result_refuse_node(dry_run_result_get_node(verdict, job_get_core(j)->node), why.text, NULL);
        dry_run_result_finish(verdict);
        *ret = TAKE(verdict);
        return 0;
}
