/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which guests can fail over, and which volumes the node that takes over a guest may take. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/guest-domain/newest.h"
#include "modules/guest-domain/portable.h"
#include "modules/ha-state/identity.h"
#include "modules/ha/agent/disks.h"
#include "modules/ha/lasting-locks.h"
#include "wire/domain-xml.h"
#include "core/volume/lease.h"

#define DISK(id) { .role = DISK_REF_DISK, .slot = "vda", .volid = (id), .is_drive = true }
#define XML(source, more) "<disk device='disk'><source " source "/>" more "</disk>"

static const StrList shared = { .items = (char *[]) { "san", "filer", NULL }, .n = 2 };

/* Returns the reason why such a guest can't fail over, or "". */
static const char *check(const char *xml, DiskRef disk_ref)
{
        static struct storaged_error err;
        DiskRef disk_refs[] = { DISK("san:vm-1-disk-0"), disk_ref };
        const Portable p = { { .xml = (char *) xml, .is_persistent = true },
                             { .disk_refs = { disk_refs, 2 } },
                             shared };

        return portable_check(&p, &err) < 0 ? err.text : "";
}

static void disks_must_be_shared(void **state)
{
        (void) state;
        assert_string_equal(check("", (DiskRef) DISK("filer:1/vm-1-disk-1.raw")), "");
        assert_string_equal(check("", (DiskRef) DISK("local:1/vm-1-disk-1.raw")),
                            "'local:1/vm-1-disk-1.raw' of its device vda is not on a shared storage: move it to one");
        assert_non_null(strstr(check("", (DiskRef) DISK("sandbox:1/a.raw")), "not on a shared storage"));
        assert_non_null(
                strstr(check("", (DiskRef) { DISK_REF_DISK, "vdb", .path = "/srv/a", .is_drive = true }), "'/srv/a'"));
        assert_non_null(
                strstr(check("", (DiskRef) { DISK_REF_BACKING, "vda", .path = "/srv/base", .is_readonly = true }),
                       "'/srv/base'"));
        assert_non_null(strstr(check("", (DiskRef) { DISK_REF_DISK, "hdc", .path = "/dev/sr0", .is_cdrom = true }),
                               "eject it"));
        assert_string_equal(check("", (DiskRef) { DISK_REF_DISK, "hdc", .path = "/a.iso", .is_cdrom = true }), "");
        assert_string_equal(check("", (DiskRef) { DISK_REF_FILE, "kernel", .path = "/boot/vmlinuz" }), "");
        assert_string_equal(check("", (DiskRef) { DISK_REF_FILE, "kernel", .volid = "local:snippets/vmlinuz" }), "");
        assert_non_null(
                strstr(check("", (DiskRef) { DISK_REF_FILE, "kernel", .volid = "local:1/vmlinuz" }), "move it"));
        assert_non_null(strstr(check("", (DiskRef) { DISK_REF_ARGUMENT, "arg", .volid = "local:1/a.raw" }), "move it"));
        assert_string_equal(check("", (DiskRef) { DISK_REF_DISK, "vdb", "old", .path = "/srv/a", .is_drive = true }),
                            "");
}

static void local_state_and_devices_are_refused(void **state)
{
        const DiskRef none = DISK("san:vm-1-disk-1"), nvram = { DISK_REF_NVRAM, "nvram", .volid = "filer:1/vars.raw" };

        (void) state;
        assert_non_null(strstr(check("<hostdev mode='subsystem'>", none), "device of its host"));
        assert_non_null(strstr(check("<interface type='hostdev'>", none), "device of its host"));
        assert_non_null(strstr(check("<tpm model='tpm-crb'>", none), "TPM state"));
        assert_non_null(strstr(check("<nvram>/var/lib/x</nvram>", none), "NVRAM"));
        assert_non_null(strstr(check("<os firmware='efi'>", none), "NVRAM"));
        assert_string_equal(check("<os firmware='efi'><loader stateless='yes'/>", none), "");
        assert_string_equal(check("<nvram>/mnt/pve/filer/images/1/vars.raw</nvram>", nvram), "");
        assert_string_equal(check("<description>&lt;hostdev x</description>", none), "");
        assert_int_equal(portable_check(&(Portable) { 0 }, NULL), -EINVAL);
}

static void a_profile_names_each_storage_once(void **state)
{
        DiskRef disk_refs[] = {
                DISK("san:a"), DISK("san:b"), DISK("filer:1/c.raw"), { DISK_REF_DISK, "vdb", "snap", "old:d" }
        };
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };

        (void) state;
        disk_refs[2].is_configured = true;
        assert_int_equal(
                portable_make_profile(&(Portable) { { .memory = 5 }, { .disk_refs = { disk_refs, 4 } } }, &profile), 0);
        assert_int_equal(profile.storages.n, 2);
        assert_true(strlist_has(&profile.storages, "san") && strlist_has(&profile.storages, "filer"));
        assert_true(profile.n_optional == 1 && str_eq(profile.storages.items[1], "san")); /* san is only hot-plugged */
        assert_int_equal(profile.memory, 5);
}

static void a_profile_shows_what_was_added_after_the_check(void **state)
{
        DiskRef disk = { DISK_REF_DISK, "vdb", .path = "/srv/a", .is_drive = true, .is_configured = true };
        Portable p = { { .xml = "<os firmware='efi'>" } };
        AUTO(ha_profile_deinit) HaProfile tied = { 0 };

        (void) state;
        p.guest = (Guest) { .disk_refs = { &disk, 1 } };
        assert_int_equal(portable_make_profile(&p, &tied), 0);
        assert_true(tied.storages.n == 0 && strstr(tied.tie, "/srv/a"));
}

static void a_lease_is_taken_only_with_a_proof(void **state)
{
        static const struct {
                HaNodeRecord node;
                bool can_fence;
                enum proof verdict;
        } rows[] = {
                { { .state = HA_NODE_NEW }, false, PROOF_NONE },
                { { .state = HA_NODE_UP, .proof = HA_PROOF_REBOOT }, false, PROOF_NONE },
                { { .state = HA_NODE_DOWN }, true, PROOF_NONE },
                { { .state = HA_NODE_DOWN, .proof = HA_PROOF_WATCHDOG }, true, PROOF_NONE },
                { { .state = HA_NODE_DOWN, .proof = HA_PROOF_WATCHDOG, .is_on_standby = true }, false, PROOF_NONE },
                { { .state = HA_NODE_DOWN, .proof = HA_PROOF_WATCHDOG }, false, PROOF_WATCHDOG },
                { { .state = HA_NODE_DOWN, .proof = HA_PROOF_POWER }, true, PROOF_POWER_OFF },
                { { .state = HA_NODE_LEFT }, true, PROOF_SHUTDOWN },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                const Evidence e = ha_node_get_evidence(&rows[i].node, rows[i].can_fence);

                assert_int_equal(proof_judge(&e), rows[i].verdict);
        }
}

static void the_clients_of_a_target_behind_the_same_address_are_ambiguous(void **state)
{
        Lease l = LEASE_INIT;

        (void) state;
        lease_take(&l, "pool:vm-1-disk-0", "n1", 1);
        assert_true(lease_set_client(&l, "n1", "{\"address\":\"10.0.0.1\"}"));
        assert_false(lease_has_one_address(&l));
        (void) lease_join(&l, "n2");
        assert_true(lease_set_client(&l, "n2", "{\"address\":\"10.0.0.2\"}"));
        assert_false(lease_has_one_address(&l));
        assert_true(lease_set_client(&l, "n2", "{\"address\":\"10.0.0.1\",\"clients\":[\"10.0.0.1:0/7\"]}"));
        assert_true(lease_has_one_address(&l));
}

static void only_a_unit_that_was_clearly_removed_is_forgotten(void **state)
{
        HaRecord r = HA_RECORD_INIT;
        const HaOrphanFacts failing_over = { .has_mistakes = true, .is_owner_lost = true };
        HaOrphanFacts by_hand = failing_over;

        (void) state;
        r.state = HA_STATE_FENCE;
        assert_int_equal(ha_judge_orphan(&r, &(HaOrphanFacts) { 0 }), HA_ORPHAN_FORGET);
        assert_int_equal(ha_judge_orphan(&r, &(HaOrphanFacts) { .has_mistakes = true }), HA_ORPHAN_RELEASE);
        assert_int_equal(ha_judge_orphan(&r, &(HaOrphanFacts) { true, .is_owner_lost = true }), HA_ORPHAN_KEEP);
        assert_int_equal(ha_judge_orphan(&r, &(HaOrphanFacts) { true, .is_owner_lost = true, .is_defined_here = true }),
                         HA_ORPHAN_RELEASE);
        assert_int_equal(ha_judge_orphan(&r, &failing_over), HA_ORPHAN_KEEP);
        by_hand.is_defined_here = true;
        assert_int_equal(ha_judge_orphan(&r, &by_hand), HA_ORPHAN_RELEASE);
        r.target = 1; /* The guest was migrating, so it may run on the target node, whose guard stops tracking it. */
        assert_int_equal(ha_judge_orphan(&r, &failing_over), HA_ORPHAN_RELEASE);
        r.is_released = true;
        assert_int_equal(ha_judge_orphan(&r, &(HaOrphanFacts) { .is_domain = true }), HA_ORPHAN_KEEP);
}

static void a_copy_writes_to_a_shared_volume_of_the_guest(void **state)
{
        static const struct {
                const char *local, *published; /* `published` is NULL if it equals `local` */
                int is_copy;
        } rows[] = {
                { XML("file='/nfs/1/a.raw' index='2'", ""), XML("file='/nfs/1/a.raw'", ""), 1 },
                { XML("file='/cd'", "<readonly/>") XML("dev='/dev/san/b'", ""), NULL, 1 },
                { XML("protocol='rbd' name='pool/b'", ""), NULL, 1 },
                { XML("dev='/dev/san/b'", "<readonly/>"), NULL, 0 },
                { XML("dev='/dev/san/b'", "<shareable/>"), NULL, 0 },
                { XML("file='/local/web.raw'", ""), NULL, 0 },
                { XML("dev='/dev/local/b'", ""), XML("dev='/dev/local/b'", "") XML("dev='/dev/san/b'", ""), 0 },
                { XML("file='/top'", "<backingStore><source dev='/dev/san/b'/></backingStore>"), NULL, 0 },
        };
        const StrList volumes = { .items = (char *[]) { "filer:1/a.raw", "san:b", NULL }, .n = 2 };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                assert_int_equal(ha_domains_share_disk(rows[i].local, rows[i].published ?: rows[i].local, &volumes),
                                 rows[i].is_copy);
}

static void a_name_conflict_replaces_only_a_guest_that_is_known_to_be_gone(void **state)
{
        (void) state;
        assert_true(ha_may_be_reinstalled(&(HaRecord) { .owner = 0 }, 07, 3));
        assert_false(ha_may_be_reinstalled(&(HaRecord) { .owner = 0 }, 03, 3));
        assert_false(ha_may_be_reinstalled(&(HaRecord) { .owner = 2 }, 03, 3));
        assert_false(ha_may_be_reinstalled(&(HaRecord) { .is_guarded = true }, 07, 3));
        assert_false(ha_may_be_reinstalled(&(HaRecord) { .is_released = true }, 07, 3));
        assert_true(ha_may_be_reinstalled(&(HaRecord) { .owner = HA_NONE }, 07, 3));
        assert_false(ha_may_be_reinstalled(&(HaRecord) { .owner = HA_NONE }, 03, 3));
}

/* Returns the reason why a guest may not start on a disk whose node was lost at time 1000, or "". */
static const char *judge(uint64_t published_s, const StrList *mirrors, const char *found)
{
        static struct storaged_error err;
        const KnownLayers known = {
                .mirrors = mirrors, .published_s = published_s, .lost_s = 1000, .override = "say so"
        };
        const DiskRef disk = { .slot = "vda", .volid = "filer:1/a.raw", .path = "/filer/a.raw" };
        AUTO_JSON *o = json_tokener_parse(found);

        return newest_judge(&disk, &known, o, "n2", &err) < 0 ? err.text : "";
}

static void a_start_needs_evidence_that_the_disk_is_the_newest(void **state)
{
        const StrList none = STRLIST_INIT, job = { .items = (char *[]) { "filer:1/a.raw", "/dev/vg/b", NULL }, .n = 2 };

        (void) state;
        assert_string_equal(judge(0, &none, "{}"), "");
        assert_string_equal(judge(997, &none, "{'unsearched': '/nas', 'timeless-base': 1}"), "");
        assert_string_equal(judge(900, &none, "{'unsearched': '/nas', 'written': 999}"), "");
        assert_non_null(strstr(judge(900, &none, "{'unsearched': '/nas', 'written': 950}"), "/nas"));
        assert_non_null(strstr(judge(0, &none, "{'unsearched': '/nas', 'overlay': '/x', 'certain': 1}"), "/nas"));
        assert_non_null(strstr(judge(900, &none, "{'timeless-base': 1}"), "blockcommit"));
        assert_non_null(strstr(judge(1000, &none, "{'copies': ['/filer/b.raw']}"), "/filer/b.raw"));
        assert_non_null(strstr(judge(1000, &job, "{'written': 1000}"), "/dev/vg/b"));
        assert_string_equal(judge(1000, &job, "{'older-mirror': 1}"), "");
}

static void a_snapshot_under_way_needs_a_complete_search(void **state)
{
        const KnownLayers known = { .mirrors = &STRLIST_INIT,
                                    .published_s = 1000,
                                    .lost_s = 1000,
                                    .override = "",
                                    .was_taking_snapshot = true };
        const DiskRef disk = { .slot = "vda", .path = "/filer/a.raw" };
        AUTO_JSON *found = json_tokener_parse("{'unsearched': '/nas', 'written': 1000}");

        (void) state;
        assert_int_equal(newest_judge(&disk, &known, found, "n2", NULL), -EIO);
        json_object_object_del(found, "unsearched");
        assert_int_equal(newest_judge(&disk, &known, found, "n2", NULL), 0);
}

static void a_status_file_names_the_images_in_use(void **state)
{
        const char *xml = "<domstatus state='running' pid='42'><job type='none' async='snapshot'/>"
                          "<disk name='vda'><source file='/job'/></disk><domain type='kvm'><uuid>0a-1b</uuid><devices>"
                          "<disk type='block'><source dev='/dev/a&amp;b'/><backingStore><source file='/base'/>"
                          "</backingStore><mirror type='network'><source protocol='rbd' name='pool/b'/></mirror>"
                          "<target dev='vda'/></disk></devices>";
        AUTO(domain_disks_deinit) DomainDisks d = { 0 };

        (void) state;
        assert_int_equal(domain_xml_read_pid(xml), 42);
        assert_int_equal(domain_xml_read_disks(xml, &d), 0);
        assert_true(d.is_taking_snapshot && d.all.n == 1);
        assert_string_equal(d.uuid, "0a-1b");
        assert_string_equal(domain_disks_find(&d, "vda")->image, "/dev/a&b");
        assert_string_equal(domain_disks_find(&d, "vda")->mirror, "pool/b");
}

static bool keeps_locks(const char *type, const char *options)
{
        char table[256];
        Mount m;

        (void) snprintf(table, sizeof(table), "40 1 0:50 / /mnt/filer rw,relatime - %s filer:/srv %s\n", type, options);
        assert_int_equal(mounts_text_find(table, "/mnt/filer/images", &m), 1);
        return ha_mount_keeps_locks(&m);
}

static void only_nfs_3_keeps_the_locks_of_a_dead_node(void **state)
{
        (void) state;
        assert_true(keeps_locks("nfs", "rw,vers=3,hard,proto=tcp,mountvers=3,local_lock=none"));
        assert_true(keeps_locks("nfs", "rw,vers=3,local_lock=flock"));
        assert_false(keeps_locks("nfs", "rw,vers=3,nolock,local_lock=all"));
        assert_false(keeps_locks("nfs", "rw,vers=3,local_lock=posix"));
        assert_false(keeps_locks("nfs4", "rw,vers=4.2,local_lock=none"));
        assert_false(keeps_locks("cifs", "rw,vers=3"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(disks_must_be_shared),
                cmocka_unit_test(only_nfs_3_keeps_the_locks_of_a_dead_node),
                cmocka_unit_test(a_start_needs_evidence_that_the_disk_is_the_newest),
                cmocka_unit_test(a_snapshot_under_way_needs_a_complete_search),
                cmocka_unit_test(a_status_file_names_the_images_in_use),
                cmocka_unit_test(local_state_and_devices_are_refused),
                cmocka_unit_test(a_profile_names_each_storage_once),
                cmocka_unit_test(a_profile_shows_what_was_added_after_the_check),
                cmocka_unit_test(a_lease_is_taken_only_with_a_proof),
                cmocka_unit_test(the_clients_of_a_target_behind_the_same_address_are_ambiguous),
                cmocka_unit_test(only_a_unit_that_was_clearly_removed_is_forgotten),
                cmocka_unit_test(a_copy_writes_to_a_shared_volume_of_the_guest),
                cmocka_unit_test(a_name_conflict_replaces_only_a_guest_that_is_known_to_be_gone),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
