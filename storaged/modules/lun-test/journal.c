/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/journal.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "modules/lun-test/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/lun-test-area.h"

static const JsonField node_fields[] = {
        JSON_STRING(TestNode, name, "name", JSON_REQUIRED),
        JSON_STRING(TestNode, key, "key", JSON_REQUIRED),
        { 0 },
};

static const JsonField fields[] = {
        JSON_STRING(LunTest, wwid, "wwid", JSON_REQUIRED),
        JSON_STRING(LunTest, id, "id", JSON_REQUIRED),
        JSON_STRING(LunTest, node, "node", JSON_REQUIRED),
        JSON_STRING(LunTest, upid, "upid"),
        JSON_STRING(LunTest, step, "step", JSON_REQUIRED),
        JSON_STRING(LunTest, error, "error"),
        JSON_BOOL(LunTest, is_held, "hold"),
        JSON_BOOL(LunTest, was_cleaned, "cleaned"),
        JSON_UINT(LunTest, n_rounds, "rounds"),
        JSON_UINT(LunTest, victim, "victim"),
        JSON_STRUCTS(LunTest, nodes, "nodes", node_fields, JSON_REQUIRED),
        JSON_STRUCT(LunTest, array, "array", array_fields),
        JSON_STRUCTS(LunTest, checks, "checks", check_fields),
        { 0 },
};

void lun_test_deinit(LunTest *t)
{
        VEC_EACH (node, &t->nodes) {
                free(node->device);
                free(node->path_set);
        }
        json_struct_deinit(fields, t);
        json_object_put(TAKE(t->outcome));
        t->lock = cluster_lock_release(t->lock);
}

int lun_test_parse(json_object *record, LunTest *ret)
{
        TRY(json_struct_read(fields, record, ret, NULL));
        return ret->victim < ret->nodes.n && ret->nodes.n <= LUN_TEST_NODES_MAX ? 0 : -EBADMSG;
}

const TestNode *lun_test_find_node(const LunTest *t, const char *node)
{
        VEC_EACH (entry, &t->nodes)
                if (str_eq(entry->name, node))
                        return entry;
        return NULL;
}

int job_lun_test_lock(Job *j, const char *wwid, LunTest *t, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("storaged-lun-test-%s", wwid);

        cluster_lock_fit_name(name);
        return job_lock(j, name, false, LOCK_WAIT_EXPIRY_USEC, &t->lock, err);
}

int job_lun_test_load(Job *j, const char *wwid, LunTest *ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        TRY(job_record_read(j, &lun_test_record_kind, wwid, &record, err));
        if (!record)
                return 0;
        if (lun_test_parse(record, ret) < 0)
                return record_damaged(&job_get_core(j)->paths, &lun_test_record_kind, wwid, err);
        return 1;
}

int job_lun_test_save(Job *j, LunTest *t, const char *step, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        str_assign(&t->step, step);
        str_assign(&t->node, job_get_core(j)->node);
        str_assign(&t->upid, job_get_upid(j));
        record = json_checked(json_struct_new(fields, t));
        return job_record_write(j, &lun_test_record_kind, t->wwid, record, t->lock, err);
}

int job_lun_test_check_none(Job *j, const char *wwid, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest t = { 0 };

        if (TRY(job_lun_test_load(j, wwid, &t, err)) == 0)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(LUN_BEING_TESTED, "LUN %s is being tested (step '%s' on node '%s'): wait for the end, or "
                                               "run `pvesm lun test %s --abort`"),
                         wwid, t.step, t.node, wwid);
}

int job_lun_test_list_luns(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList tests = { 0 };

        TRY(job_record_list(j, &lun_test_record_kind, &tests, err));
        VEC_EACH (test, &tests)
                strlist_append(ret, test->name);
        return 0;
}
