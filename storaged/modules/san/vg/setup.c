/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 *   [scan] → [test] → check → vg → locks → storage
 *
 * The journal is the plan with "step", "vg_uuid"?, "node", "time", "upid" and "error"?. It exists from just before the
 * first change until the setup is finished or undone. Two rules protect data:
 *   - Undoing removes a group only if it has the UUID that was noted right after we created it. If storaged died in
 *     between, the group is used when the setup is resumed, but never removed.
 *   - The permission to erase the LUN is not in the journal. It was given for what was on the LUN at that time.
 */
#include "modules/san/vg/setup.h"

#include <errno.h>
#include <time.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "core/storage/definition.h"
#include "core/storage/vg-nodes.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "modules/san/record-kinds.h"
#include "modules/san/vg/vg.h"
#include "wire/json-literal.h"
#include "wire/message-codes.h"
#include "wire/volname.h"

typedef struct Setup {
        json_object *plan;
        /*
         * The volume group that this run is creating. NULL if the group existed already, or its creation is complete.
         */
        Vg *vg;
} Setup;

static const char *storage_of(json_object *plan)
{
        return json_get_string(plan, "storage");
}

static const char *vg_of(json_object *plan)
{
        return json_get_string(plan, "vgname");
}

/* --- reading, writing and listing the journals of setups */

static int read_journal(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        int r = TRY(job_record_read(j, &setup_record_kind, storage, ret, err));

        return !*ret ? error_set_param(err, -ENOENT, "storage",
                                       MSG(STORAGE_NO_UNFINISHED_SETUP, "storage '%s' has no unfinished setup"),
                                       storage)
                     : r;
}

static int write_journal(Job *j, json_object *plan, struct storaged_error *err)
{
        json_object_object_del(plan, "wipe");
        return job_record_write(j, &setup_record_kind, storage_of(plan), plan, job_get_lock(j), err);
}

static int remove_journal(Job *j, json_object *plan, struct storaged_error *err)
{
        return job_record_remove(j, &setup_record_kind, storage_of(plan), job_get_lock(j), err);
}

int job_check_no_setup(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;

        TRY(job_record_read(j, &setup_record_kind, storage, &journal, err));
        if (!journal)
                return 0;
        return error_set_param(
                err, -EEXIST, "storage",
                PUBLIC_MSG(SETUP_UNFINISHED, "storage '%s' has an unfinished setup: resume it or undo it", storage),
                storage);
}

static int add_row(json_object *rows, json_object *journal)
{
        static const char *const keys[] = { "storage", "vgname", "wwid", "locking", "step", "user",
                                            "node",    "time",   "upid", "error",   NULL };
        json_object *row = json_push_object(rows), *made = json_ensure(row, "made", json_array);
        int r = json_copy_members(row, journal, keys);

        message_code_annotate(row, "error");
        if (r < 0 || !json_get(journal, "vg_uuid"))
                return r;
        row = json_push_object(made);
        JSON_SET(row, J_STRING("type", "vg"));
        JSON_SET(row, J_STRING("id", vg_of(journal)));
        return 0;
}

/* Lists the unfinished setups. A damaged journal is left out; the next setup of that name reports it. */
int job_setup_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList list = { 0 };
        int r = job_record_list(j, &setup_record_kind, &list, err);

        *ret = json_array();
        for (size_t i = 0; r >= 0 && i < list.n; i++)
                if (list.items[i].data && add_row(*ret, list.items[i].data) < 0)
                        return error_oom(err);
        return r;
}

/* --- checking the LUN, and creating or removing its volume group */

/*
 * Lists the nodes of the new storage. This node comes first if it is one of them, because the first node is asked about
 * the group.
 */
static int list_users(const Core *c, json_object *plan, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList bystanders = STRLIST_INIT;

        TRY(vg_list_bystanders(c, vg_of(plan), setup_get_nodes(plan), &bystanders, err));
        TRY(vg_list_other_members(c, &bystanders, ret, err));
        /* Fall back to this node if all of the storage's nodes have left the cluster. */
        if (ret->n == 0)
                strlist_append(ret, c->node);
        return 0;
}

static int read_group(Job *j, json_object *plan, json_object **ret, struct storaged_error *err)
{
        JobAction a = {
                .type = "lvm", .action = "vg-info", .is_question = true, .args = { { "vgname", vg_of(plan) } }
        };
        AUTO(strlist_deinit) StrList users = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };

        TRY(list_users(job_get_core(j), plan, &users, err));
        a.node = users.items[0];
        TRY(job_act(j, &a, &answers, err));
        *ret = json_object_get(answers.items[0].data);
        return 0;
}

/*
 * Reads the plan's volume group if it is on the LUN; otherwise *ret stays NULL. Fails if the storage's first node can't
 * read the LUN.
 */
static int find_group(Job *j, json_object *plan, json_object **ret, struct storaged_error *err)
{
        const char *wwid = json_get_string(plan, "wwid"), *node;
        AUTO(strlist_deinit) StrList users = STRLIST_INIT;
        AUTO_JSON *matrix = NULL;
        json_object *lun;

        TRY(list_users(job_get_core(j), plan, &users, err));
        TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
        node = users.items[0];
        lun = json_get(json_get(luns_find_in(matrix, wwid), "nodes"), node);
        if (!lun || str_eq(json_get_string(lun, "content"), "unknown"))
                return error_set(err, -ENODEV, MSG(NODE_CANNOT_READ_LUN, "node %s can't read LUN %s: check its paths"),
                                 node, wwid);
        return str_eq(json_get_string(lun, "vg"), vg_of(plan)) ? read_group(j, plan, ret, err) : 0;
}

static int check_own_group(json_object *plan, json_object *group, struct storaged_error *err)
{
        const char *uuid = json_get_string(plan, "vg_uuid");

        if (uuid && str_eq(json_get_string(group, "uuid"), uuid))
                return 0;
        return error_set(err, -EBUSY,
                         PUBLIC_MSG(SETUP_FOREIGN_VG,
                                    "volume group \"%s\" may not be the one that this setup created, so it is left "
                                    "alone; forget the setup with keep=1",
                                    vg),
                         vg_of(plan));
}

/* Checks the storage and the LUN before the first step. A failure here has changed nothing, and leaves no journal. */
static int check_lun(Job *j, Setup *s, struct storaged_error *err)
{
        VgCall call = { .work = VG_CREATE,
                        .vg = vg_of(s->plan),
                        .wwid = json_get_string(s->plan, "wwid"),
                        .locking = json_get_string(s->plan, "locking"),
                        .nodes = setup_get_nodes(s->plan),
                        .wipe = json_get_string(s->plan, "wipe"),
                        .n_paths = (uint32_t) json_get_uint(s->plan, "paths", 0) };

        TRY(setup_check_storage(job_get_core(j), s->plan, err));
        s->vg = vg_new(job_get_core(j), &call);
        if (!s->vg)
                return error_oom(err);
        TRY(job_vg_check_new(j, s->vg, err));
        TRY(job_check_stop(j, err)); /* the last point at which the task can be stopped */
        job_undo(j);
        json_object_object_del(s->plan, "vg_uuid");
        return 0;
}

static int create_group(Job *j, void *data, struct storaged_error *err)
{
        AUTO_JSON *group = NULL;
        Setup *s = data;

        TRY(job_vg_create(j, s->vg, err));
        TRY(read_group(j, s->plan, &group, err));
        JSON_SET(s->plan, J_STRING("vg_uuid", json_get_string(group, "uuid")));
        return 0;
}

static void end_creation(Job *j, Setup *s)
{
        if (s->vg)
                luns_touch(job_get_core(j), "");
        vg_free(TAKE(s->vg));
}

static int start_locks(Job *j, void *data, struct storaged_error *err)
{
        Setup *s = data;
        int r = s->vg ? job_vg_start_new(j, s->vg, err)
                      : job_vg(j,
                               &(VgCall) { .work = VG_START, .vg = vg_of(s->plan), .nodes = setup_get_nodes(s->plan) },
                               err);

        end_creation(j, s);
        return r;
}

/* Undoes the creation of the group. VG_DESTROY refuses a group that has volumes or a storage. */
static int remove_group(Job *j, void *data, struct storaged_error *err)
{
        json_object *plan = ((Setup *) data)->plan;
        AUTO_JSON *group = NULL;
        int r;

        TRY(find_group(j, plan, &group, err));
        if (!group)
                return 0;
        TRY(check_own_group(plan, group, err));
        if (json_count_rows(json_get(group, "pvs")) != 1)
                return error_set(err, -EBUSY,
                                 PUBLIC_MSG(SETUP_VG_EXTENDED,
                                            "volume group \"%s\" was extended to other LUNs, so it is left alone; "
                                            "forget the setup with keep=1",
                                            vg),
                                 vg_of(plan));
        TRY(job_read_config(j, err));
        job_reach(j, "vg");
        /*
         * Start the volume group's locks, because removing the group needs them. A failure is only logged: this node
         * starts its locks first, so the removal may work even if another node has failed.
         */
        if (!str_eq(json_get_string(plan, "step"), "storage") &&
            job_vg(j, &(VgCall) { .work = VG_START, .vg = vg_of(plan), .nodes = setup_get_nodes(plan) }, err) < 0)
                job_log(j, "%s", err->text);
        r = job_vg(j, &(VgCall) { .work = VG_DESTROY, .vg = vg_of(plan), .nodes = setup_get_nodes(plan) }, err);
        luns_touch(job_get_core(j), "all");
        return r;
}

/* --- defining the storage on the new volume group */

static bool is_defined(const Core *c, json_object *plan)
{
        const StorageConfig *s = config_find(c->config, storage_of(plan));

        return s && str_eq(s->type_name, "lvm") && str_eq(storage_config_get(s, "vgname"), vg_of(plan));
}

static int define_storage(Job *j, void *data, struct storaged_error *err)
{
        json_object *plan = ((Setup *) data)->plan;
        DefinitionChange change = { .id = storage_of(plan), .type = "lvm", .user = json_get_string(plan, "user") };
        AUTO(pairs_deinit) Pairs pairs = { 0 };
        JobCall *call;

        if (is_defined(job_get_core(j), plan))
                return 0;
        if (setup_get_pairs(plan, &pairs) < 0)
                return error_oom(err);
        change.pairs = pairs.items;
        change.n_pairs = pairs.n;
        job_log(j, "defining storage '%s'", change.id);
        call = job_call_new(j, err, "defining storage '%s'", change.id);
        if (!call)
                return err->code;
        definition_add(job_get_core(j), &change, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* --- running the steps of a setup in order */

static const Step steps[] = {
        { "vg", .run = create_group, .undo = remove_group },
        { "locks", .run = start_locks },
        { "storage", .run = define_storage },
        { 0 },
};

/* Sets the steps that clients see. `plan` is NULL for a setup that is resumed. */
static void show_outline(const Job *j, json_object *plan)
{
        const char *outline[ELEMENTSOF(steps) + 3] = { 0 };
        size_t n = 0;

        if (json_get_bool(plan, "scan", false))
                outline[n++] = "scan";
        if (json_get_bool(plan, "test", false))
                outline[n++] = "test";
        outline[n++] = "check";
        for (const Step *step = steps; step->name; step++)
                outline[n++] = step->name;
        job_plan(j, outline);
}

static int save_step(Job *j, StepRun *run, struct storaged_error *err)
{
        json_object *plan = ((Setup *) run->data)->plan;

        job_reach(j, run->step->name);
        json_object_object_del(plan, "error");
        JSON_SET(plan, J_STRING("step", run->step->name), J_STRING("upid", job_get_upid(j)),
                 J_STRING("node", job_get_core(j)->node), J_INT("time", time(NULL)));
        return write_journal(j, plan, err);
}

const Procedure setup_procedure = { steps, .fault_before = "lun.setup.*", .save = save_step };

static int run_all(Job *j, json_object *plan, struct storaged_error *err)
{
        Setup s = { plan };
        int r = check_lun(j, &s, err);

        if (r >= 0)
                r = job_steps_run(j, &(StepRun) { &setup_procedure, &s }, err);
        end_creation(j, &s);
        return r;
}

/*
 * Resumes an interrupted setup of a LUN. The step to continue with is chosen by what is on the LUN, because the setup's
 * journal can't tell whether the volume group was created.
 */
static int run_rest(Job *j, json_object *plan, struct storaged_error *err)
{
        StepRun run = { &setup_procedure, &(Setup) { plan }, steps_find(&setup_procedure, "locks") };
        AUTO_JSON *group = NULL;

        TRY(find_group(j, plan, &group, err));
        if (!group)
                return run_all(j, plan, err);
        if (json_get(plan, "vg_uuid") || json_get_uint(group, "lvs", 0) > 0)
                TRY(check_own_group(plan, group, err));
        return job_steps_run(j, &run, err);
}

/* --- the tasks that begin, resume and undo a setup */

/* Ends a setup whose steps have returned `r`: removes the journal after a success, and else records the error in it. */
static int finish(Job *j, json_object *plan, int r, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (r >= 0) {
                *ret = json_empty_object();
                (void) json_copy_members(*ret, plan, (const char *const[]) { "storage", "vgname", NULL });
                return remove_journal(j, plan, err);
        }
        if (!json_get(plan, "step"))
                return r;
        if (json_get(plan, "vg_uuid"))
                job_log(j, "volume group %s was created and stays until the setup is resumed or undone", vg_of(plan));
        JSON_SET(plan, J_STRING("error", err->text));
        if (write_journal(j, plan, &why) < 0)
                job_log(j, "%s", why.text);
        return r;
}

static int become_task(Job *j, const char *user, struct storaged_error *err)
{
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        return job_become_task(j, &(TaskSpec) { user }, err);
}

static int lock_groups(Job *j, struct storaged_error *err)
{
        return job_hold_lock(j, VG_LOCK_NAME, LOCK_WAIT_LONG_USEC, err);
}

/* Reads the journal of an earlier attempt at the same setup, if there is one. Fails for any other unfinished setup. */
static int read_earlier_attempt(Job *j, json_object *plan, json_object **ret, struct storaged_error *err)
{
        static const char *const fixed[] = { "wwid", "vgname", "locking" };
        AUTO_JSON *journal = NULL;

        if (!storage_id_is_valid(storage_of(plan), strlen(storage_of(plan)))) /* setup_check_storage() refuses it */
                return 0;
        TRY(job_record_read(j, &setup_record_kind, storage_of(plan), &journal, err));
        for (size_t i = 0; journal && i < ELEMENTSOF(fixed); i++)
                if (!str_eq(json_get_string(journal, fixed[i]), json_get_string(plan, fixed[i])))
                        return job_check_no_setup(j, storage_of(plan), err);
        *ret = TAKE(journal);
        return 0;
}

static int run_or_repeat(Job *j, json_object *plan, struct storaged_error *err)
{
        AUTO_JSON *earlier = NULL;

        json_object_object_del(plan, "scan");
        json_object_object_del(plan, "test");
        job_reach(j, "check");
        TRY(read_earlier_attempt(j, plan, &earlier, err));
        if (!earlier)
                return run_all(j, plan, err);
        job_log(j, "continuing the unfinished setup of storage '%s'", storage_of(plan));
        JSON_SET(plan, J_COPY("step", earlier), J_COPY("vg_uuid", earlier), J_COPY("node", earlier),
                 J_COPY("time", earlier), J_COPY("upid", earlier));
        return run_rest(j, plan, err);
}

int job_setup_run(Job *j, json_object *plan, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *earlier = NULL;

        TRY(read_earlier_attempt(j, plan, &earlier, err));
        /* An earlier attempt may have defined the storage just before it was interrupted. */
        if (!earlier || !is_defined(job_get_core(j), plan))
                TRY(setup_check_storage(job_get_core(j), plan, err));
        if (earlier) /* its LUN may have the group by now, and a test needs an empty LUN */
                json_object_object_del(plan, "test");
        job_rename(j, NULL, storage_of(plan));
        TRY(become_task(j, json_get_string(plan, "user"), err));
        show_outline(j, plan);
        TRY(job_setup_scan(j, plan, err));
        TRY(job_setup_test_array(j, plan, err));
        TRY(lock_groups(j, err));
        return finish(j, plan, run_or_repeat(j, plan, err), ret, err);
}

int job_setup_resume(Job *j, const char *storage, const char *user, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;

        TRY(become_task(j, user, err));
        TRY(lock_groups(j, err));
        show_outline(j, NULL);
        TRY(read_journal(j, storage, &plan, err));
        JSON_SET(plan, J_STRING("user", user));
        return finish(j, plan, run_rest(j, plan, err), ret, err);
}

int job_setup_undo(Job *j, const char *storage, bool is_kept, const char *user, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;

        TRY(become_task(j, user, err));
        TRY(lock_groups(j, err));
        job_plan(j, (const char *const[]) { "check", "vg", NULL });
        TRY(read_journal(j, storage, &plan, err));
        if (!is_kept)
                TRY(job_steps_undo(j, &(StepRun) { &setup_procedure, &(Setup) { plan } }, err));
        return remove_journal(j, plan, err);
}
