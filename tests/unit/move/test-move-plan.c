/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether and how a volume can move to a storage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "modules/move/parts.h"
#include "core/storage/status.h"
#include "tests/unit/core/play.h"

#define MIB (1 << 20)
#define RAW "'row':{'format':'raw','size':104857600,'used':10485760}"
#define QCOW2 "'row':{'format':'qcow2','size':104857600,'used':10485760}"
#define THIN "'row':{'format':'qcow2','size':1099511627776,'used':8589934592,'space':{'used':10485760}}"
#define CAN_BE_THIN \
        ",{'name':'thin','type':'boolean'},{'name':'thin-step','type':'string'}],'traits':{'flags':['chain-only']}"
#define ON_A_SERVER ",{'name':'sparse','type':'standard'}],'actions':[{'name':'initiator','params':[]}]"
#define MARK(members) ",'mark':{'volume':'v','from':'v','node':'n2','id':'1'," members "}"
#define OLD_MACHINE ",'use':{'id':'100','type':'qemu','owner':'pve','no_chains':1}"
#define RUNS(owner, disk) "'use':{'id':'100','type':'qemu','running':true,'owner':'" owner "','disk':{" disk "}}"

static MoveSpec spec;
static Source source;
static int avail_mib;

void __wrap_status_query(Core *c, const StatusFilter *filter, reply_fn fn, void *userdata);
void __wrap_status_query(Core *c, const StatusFilter *filter, reply_fn fn, void *userdata)
{
        AUTO_JSON *rows = play_json("[{'storage':'%s','active':true,'avail':%d}]", filter->storage, avail_mib * MIB);

        (void) c;
        play_reply(fn, userdata, json_text(rows), "status");
}

int __wrap_job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err);
int __wrap_job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err)
{
        (void) j, (void) volid, (void) storage, (void) err;
        return 0;
}

static const char *get_type_ending(const char *naming)
{
        if (str_eq(naming, "lvm"))
                return CAN_BE_THIN;
        return str_eq(naming, "zfs") ? ON_A_SERVER : "]";
}

static void add_type(const char *name, const char *naming, const char *features)
{
        AUTO_JSON *type = play_json("{'abi':1,'name':'%s','naming':'%s','sharing':'flag','contents':['images','iso'],"
                                    "'default-contents':['images'],'formats':['raw','qcow2'],'default-format':'raw',"
                                    "'operations':['alloc','rename','clone'],'features':[%s],"
                                    "'properties':[{'name':'snapshot-as-volume-chain','type':'standard'}%s}",
                                    name, naming, features, get_type_ending(naming));

        assert_int_equal(schema_add_plugin(play->core.schema, "/played.so", type, NULL), 0);
}

static int setup(void **state)
{
        (void) play_setup(state);
        add_type("files", "file",
                 "{'format':'raw','snap':[],'current':['sparseinit']},"
                 "{'format':'qcow2','snap':[],'current':['snapshot','sparseinit'],'exports-with-snapshots':['qcow2+"
                 "size']}");
        add_type("group", "lvm",
                 "{'format':'raw','snap':[],'current':[]},{'format':'qcow2','snap':[],'current':['snapshot']}");
        add_type("luns", "zfs", "{'format':'raw','snap':[],'current':['sparseinit']}");
        play_storages(&play->core,
                      "luns: server\n\nluns: sparse\n\tsparse 1\n\n"
                      "files: from\n\nfiles: files\n\nfiles: isos\n\tcontent iso\n\nfiles: off\n\tdisable\n\n"
                      "group: thick\n\ngroup: chains\n\tsnapshot-as-volume-chain 1\n\n"
                      "group: thin\n\tthin 1\n\tthin-step 16\n");
        spec = (MoveSpec) { 0 };
        avail_mib = 1000;
        return 0;
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(plan_deinit) MovePlan p = { 0 };
        int r = plan_make(j, &spec, &source, &p, err);

        (void) data;
        *ret = json_struct_new(plan_fields, &p);
        return r;
}

/* Fills `source` from JSON `members` that describe the volume; see source_read(). */
static void read_source(const char *members)
{
        AUTO_JSON *o = play_json("{'volid':'from:100/vm-100-disk-0','name':{'vtype':'images','vmid':100},%s}", members);

        source.has_vmstate = json_get(o, "has_vmstate");
        source.base_used = json_get_uint(o, "base_used", 0);
        assert_int_equal(str_set(&source.volid, json_get_string(o, "volid")), 0);
        assert_int_equal(str_set(&source.problem, json_get_string(o, "problem")), 0);
        assert_int_equal(str_set(&source.holder, json_get_string(o, "holder")), 0);
        assert_int_equal(str_set(&source.overlay, json_get_string(o, "overlay")), 0);
        assert_int_equal(str_set(&source.base, json_get_string(o, "base")), 0);
        JSON_EACH (name, json_get(o, "snapshots"))
                assert_int_equal(strlist_adds(&source.snapshots, json_object_get_string(name)), 0);
        volume_name_read(json_get(o, "name"), &source.name);
        volume_stat_read(json_get(o, "row"), &source.stat);
        assert_int_equal(guest_use_read(json_get(o, "use"), &source.use), 0);
        if (json_get(o, "mark"))
                assert_int_equal(volume_move_state_from_json(json_get(o, "mark"), &source.move_state), 0);
}

/* `members` describe the volume. Returns the plan as the API shows it. */
static json_object *plan(const char *storage, const char *members)
{
        read_source(members);
        spec.storage = storage;
        (void) play_job(run);
        source_deinit(&source);
        assert_string_equal(play->text, "");
        return play->result;
}

static const char *text(json_object *row, const char *key)
{
        return json_get_string(row, key) ?: "";
}

static void backup_tools_may_skip_what_is_no_qcow2_file(void **state)
{
        static const char disk[] =
                "'row':{'format':'qcow2','size':1048576},'use':{'id':'web','type':'qemu','owner':'libvirt'}";

        (void) state;
        assert_null(json_get(plan("files", disk), "loses_backups"));
        assert_non_null(json_get(plan("thick", disk), "loses_backups"));
        assert_non_null(json_get(plan("thin", disk), "loses_backups"));
        assert_null(json_get(plan("thick", "'row':{'format':'qcow2','size':1048576}"), "loses_backups"));
}

static void each_obstacle_has_its_code_and_a_remedy(void **state)
{
        static const struct {
                const char *storage, *volume, *code;
        } cases[] = {
                { "files", RAW, "" },
                { "from", RAW, "same-storage" },
                { "off", RAW, "unusable" },
                { "isos", RAW, "content" },
                { "files", "'row':{'format':'invalid'}", "format" },
                { "files", RAW MARK("'state':'moved','to':'x:y'"), "only-copy" },
                { "files", RAW MARK("'state':'moved','to':'x:y','identity':7"), "changed" },
                { "files", RAW MARK("'state':'switching'"), "moving" },
                { "files", RAW MARK("'state':'of a later release'"), "moving" },
                { "files", RAW ",'overlay':'from:100/other.qcow2'", "backing" },
                { "files", "'row':{'format':'qcow2','parent':'/srv/foreign.raw'}", "backing" },
                { "files", RAW ",'holder':'n2'", "elsewhere" },
                { "files", RAW ",'holder':'n1'", "" },
                { "files", RAW ",'use':{'id':'100','node':'n2'}", "elsewhere" },
                { "files", RAW ",'use':{'id':'100','lock':'backup'}", "in-use" },
                { "files", RAW ",'problem':'two guests use it'", "in-use" },
                { "files", RAW ",'use':{'id':'100','disk':{'format':'qcow2'}}", "format" },
                { "files", RAW "," RUNS("qemu", ""), "" },
                { "files", RAW "," RUNS("unknown", ""), "in-use" },
                { "files", RAW "," RUNS("qemu", "'readonly':true"), "in-use" },
                { "files", RAW "," RUNS("qemu", "'shareable':true"), "in-use" },
                { "files", RAW "," RUNS("pve", "'key':'tpmstate0'"), "in-use" },
                { "files", RAW "," RUNS("pve", "'key':'scsi0','size':131072"), "in-use" },
                { "files", RAW "," RUNS("pve", "'key':'efidisk0','size':131072"), "" },
                { "server", RAW "," RUNS("libvirt", ""), "" },
                { "server", RAW "," RUNS("pve", ""), "in-use" },
                { "server", RAW ",'use':{'id':'100','owner':'pve','disk':{'key':'scsi0'}}", "" },
                { "server", RAW ",'use':{'id':'100','owner':'pve','disk':{'key':'tpmstate0'}}", "format" },
                { "server", RAW ",'use':{'id':'a','owner':'libvirt','disk':{'shareable':true}}", "format" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                json_object *row = plan(cases[i].storage, cases[i].volume);

                if (!str_eq(text(row, "code"), cases[i].code))
                        fail_msg("%s to %s: %s", cases[i].volume, cases[i].storage, json_text(row));
                assert_int_equal(json_get_bool(row, "possible", false), !*cases[i].code);
                assert_int_equal(*text(row, "reason") && *text(row, "remedy"), !!*cases[i].code);
        }
}

static void format_stays_where_the_target_has_it(void **state)
{
        (void) state;
        assert_string_equal(text(plan("files", QCOW2), "format"), "qcow2");
        assert_string_equal(text(plan("thick", QCOW2), "format"), "raw");
        assert_string_equal(text(plan("chains", RAW ",'snapshots':['s1']"), "format"), "qcow2");
        spec.format = "qcow2";
        assert_string_equal(text(plan("files", RAW), "format"), "qcow2");
        assert_string_equal(text(plan("thick", RAW), "code"), "format");
}

static void snapshots_are_lost_only_on_request(void **state)
{
        static const struct {
                const char *storage, *volume, *fate, *stream;
        } cases[] = {
                { "files", QCOW2 ",'snapshots':['s1'],'has_vmstate':1", "moved", "qcow2+size" },
                { "chains", QCOW2 ",'snapshots':['s1']", "moved", "" },
                { "chains", QCOW2 ",'snapshots':['s1'],'has_vmstate':1", "lost", "" },
                { "chains", QCOW2 ",'snapshots':['1 2']", "lost", "" },
                { "thick", QCOW2 ",'snapshots':['s1']", "lost", "" },
                { "files", QCOW2 ",'snapshots':['s1']," RUNS("qemu", ""), "lost", "" },
        };

        (void) state;
        for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
                json_object *row;

                spec.drop_snapshots = i % 2;
                row = plan(cases[i / 2].storage, cases[i / 2].volume);
                assert_string_equal(text(json_get(row, "snapshots"), "fate"), cases[i / 2].fate);
                assert_string_equal(text(row, "stream"), cases[i / 2].stream);
                assert_string_equal(text(row, "code"),
                                    str_eq(cases[i / 2].fate, "lost") && !spec.drop_snapshots ? "snapshots" : "");
        }
}

static void thick_targets_need_the_whole_size_of_each_snapshot(void **state)
{
        (void) state;
        assert_int_equal(json_get_int(plan("files", RAW), "needed", 0), 10 * MIB);
        assert_int_equal(json_get_int(plan("sparse", RAW), "needed", 0), 10 * MIB);
        assert_int_equal(json_get_int(plan("server", RAW), "needed", 0), 100 * MIB);
        assert_int_equal(json_get_int(plan("chains", QCOW2 ",'snapshots':['s1','s2']"), "needed", 0), 300 * MIB);
        avail_mib = 100;
        assert_string_equal(text(plan("thick", RAW), "code"), "");
        avail_mib = 99;
        assert_string_equal(text(plan("thick", RAW), "code"), "space");
        assert_string_equal(text(plan("files", "'row':{'format':'raw','size':104857600}"), "code"), "");
}

static void space_depends_on_who_copies(void **state)
{
#define PREALLOCATED "'row':{'format':'qcow2','size':104857600,'used':10485760,'file-size':104900000}"
        static const struct {
                const char *volume;
                int mib;
        } cases[] = {
                { PREALLOCATED, 10 },
                { PREALLOCATED "," RUNS("qemu", ""), 10 },
                { PREALLOCATED "," RUNS("libvirt", "'unmaps':1"), 12 },
                { PREALLOCATED "," RUNS("libvirt", "'unmaps':1,'detect-zeroes':1"), 10 },
                { PREALLOCATED "," RUNS("pve", "'device':'drive-scsi0'"), 100 },
                { PREALLOCATED "," RUNS("pve", ""), 10 },
                { RAW "," RUNS("libvirt", ""), 100 },
                { RAW "," RUNS("libvirt", "'unmaps':1"), 10 },
                { QCOW2 ",'base_used':20971520", 30 },
                { QCOW2 ",'base_used':20971520,'base':'files:9/base-9-disk-0.raw'", 10 },
                { QCOW2 ",'base_used':104857600", 100 },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                json_object *row = plan("files", cases[i].volume);

                if (json_get_int(row, "needed", 0) != (int64_t) cases[i].mib * MIB)
                        fail_msg("%s: %s", cases[i].volume, json_text(row));
        }
}

static void stopped_clone_stays_linked_where_its_template_is(void **state)
{
        (void) state;
        assert_string_equal(text(plan("files", QCOW2 ",'base':'files:9/base-9-disk-0.raw'"), "linked"), "kept");
        assert_string_equal(text(plan("files", QCOW2 ",'base':'files2:9/base-9-disk-0.raw'"), "linked"), "");
        assert_string_equal(
                text(plan("files", QCOW2 ",'base':'files:9/base-9-disk-0.raw'," RUNS("qemu", "")), "linked"), "");
}

static void first_obstacle_of_the_target_is_reported(void **state)
{
        const struct {
                PlanTarget to;
                enum move_obstacle obstacle;
                const char *reason;
        } cases[] = {
                { { .is_active = true, .avail = 10 * MIB }, OBSTACLE_NONE, NULL },
                /* The target storage was never activated, so its free space is unknown. */
                { { .avail = 0 }, OBSTACLE_NONE, NULL },
                { { .is_active = true }, OBSTACLE_SPACE, "it needs 10 MiB, and storage 'files' has 0 MiB free" },
                { { .is_active = true, .forbidden = "no" }, OBSTACLE_FORBIDDEN, "no" },
                { { .forbidden = "no", .inactive = "down" }, OBSTACLE_UNUSABLE, "storage 'files' is not active: down" },
                { { .unusable = "drained", .inactive = "down" }, OBSTACLE_UNUSABLE, "drained" },
        };

        (void) state;
        read_source(RAW);
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                PlanFacts facts = { &spec, "n1", &source, config_find(play->core.config, "from"), cases[i].to };
                AUTO(plan_deinit) MovePlan p = { 0 };

                facts.to.id = "files";
                facts.to.config = config_find(play->core.config, "files");
                assert_int_equal(plan_decide(&facts, &p), 0);
                assert_int_equal(p.obstacle, cases[i].obstacle);
                assert_string_equal(p.reason ?: "", cases[i].reason ?: "");
        }
        source_deinit(&source);
}

static void thin_disks_need_room_for_their_data(void **state)
{
#define ON(storage) "'volid':'" storage ":vm-100-disk-0',"
#define LARGE "'row':{'format':'raw','size':2097152000,'used':2097152000}"
        static const struct {
                const char *storage, *wish, *volume, *code, *format;
                int mib;
        } cases[] = {
                { "thin", NULL, RAW, "", "qcow2", 42 },
                { "thin", "raw", RAW, "", "raw", 100 },
                { "thin", NULL, RAW ",'use':{'id':'100','formats':['raw']}", "", "raw", 100 },
                { "thin", NULL, RAW ",'use':{'id':'100','disk':{'shareable':true}}", "", "raw", 100 },
                { "thin", NULL, RAW "," RUNS("qemu", "'never-pauses':true"), "", "raw", 100 },
                { "thin", "qcow2", RAW "," RUNS("qemu", "'never-pauses':true"), "format", "qcow2", 0 },
                { "thin", "qcow2", "'row':{'format':'raw','size':1048576}," RUNS("libvirt", "'never-pauses':true"),
                  "format", "qcow2", 0 },
                { "thin", NULL, LARGE, "space", "qcow2", 2000 },
                { "thin", NULL, ON("thick") LARGE, "", "qcow2", 2000 },
                { "thin", NULL, ON("thick") LARGE "," RUNS("libvirt", ""), "", "qcow2", 2000 },
                { "thin", NULL, ON("thick") LARGE "," RUNS("pve", "'device':'drive-scsi0'"), "space", "qcow2", 2000 },
                { "thin", NULL, ON("chains") THIN, "", "qcow2", 191 },
                { "files", NULL, ON("thin") THIN, "", "qcow2", 10 },
                { "thin", NULL, ON("thin") THIN, "same-storage", "qcow2", 0 },
                { "thin", "raw", ON("thin") RAW, "same-storage", "raw", 0 },
                { "thin", "raw", ON("thin") THIN, "space", "raw", 1 << 20 },
                { "thin", NULL, ON("thin") QCOW2, "", "qcow2", 42 },
                { "thin", NULL, ON("thin") QCOW2 "," RUNS("pve", ""), "in-use", "qcow2", 0 },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                json_object *row;

                spec.format = cases[i].wish;
                row = plan(cases[i].storage, cases[i].volume);
                if (!str_eq(text(row, "code"), cases[i].code) || !str_eq(text(row, "format"), cases[i].format) ||
                    json_get_int(row, "needed", 0) / MIB != cases[i].mib)
                        fail_msg("case %zu: %s", i, json_text(row));
        }
}

static void old_machine_gets_no_chain(void **state)
{
        (void) state;
        assert_string_equal(text(plan("thin", RAW OLD_MACHINE), "format"), "raw");
        assert_string_equal(text(plan("chains", QCOW2 OLD_MACHINE), "format"), "raw");
        assert_string_equal(text(plan("files", QCOW2 OLD_MACHINE), "format"), "qcow2");
        assert_string_equal(text(plan("thin", QCOW2 OLD_MACHINE ",'snapshots':['s1']"), "code"), "snapshots");
        spec.format = "qcow2";
        assert_string_equal(text(plan("thin", RAW OLD_MACHINE), "code"), "format");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(first_obstacle_of_the_target_is_reported, setup, play_teardown),
                cmocka_unit_test_setup_teardown(each_obstacle_has_its_code_and_a_remedy, setup, play_teardown),
                cmocka_unit_test_setup_teardown(backup_tools_may_skip_what_is_no_qcow2_file, setup, play_teardown),
                cmocka_unit_test_setup_teardown(format_stays_where_the_target_has_it, setup, play_teardown),
                cmocka_unit_test_setup_teardown(snapshots_are_lost_only_on_request, setup, play_teardown),
                cmocka_unit_test_setup_teardown(thick_targets_need_the_whole_size_of_each_snapshot, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(thin_disks_need_room_for_their_data, setup, play_teardown),
                cmocka_unit_test_setup_teardown(old_machine_gets_no_chain, setup, play_teardown),
                cmocka_unit_test_setup_teardown(space_depends_on_who_copies, setup, play_teardown),
                cmocka_unit_test_setup_teardown(stopped_clone_stays_linked_where_its_template_is, setup, play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
