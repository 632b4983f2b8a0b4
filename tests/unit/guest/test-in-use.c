/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the disk references in a guest's configuration, and the in-use check's verdict on them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <storaged/types.h>

#include "modules/guest/in-use.h"
#include "wire/config/guestconf.h"

#define VOLID "st:100/vm-100-disk-0.raw"

enum state { STOPPED, RUNNING, ATTACHED, UNASKED, CONTAINER };

static Guest make_guest(const char *conf, enum state state)
{
        Guest g = { .id = strdup("100"),
                    .node = strdup("n1"),
                    .vmid = 100,
                    .owner = GUEST_PVE,
                    .is_container = state == CONTAINER,
                    .is_running = state != STOPPED && state != UNASKED,
                    .is_unasked = state == UNASKED };

        assert_int_equal(guestconf_read(conf, strlen(conf), &g), 0);
        GUEST_EACH_DISK_REF (n, &g)
                n->is_attached = state == ATTACHED;
        return g;
}

static void every_kind_of_reference_is_read(void **state)
{
        AUTO(guest_deinit)
        Guest g = make_guest("#unused7: st:100/commented.raw\n"
                             "name: vm-100-web\n"
                             "args: -drive file=/srv/a.img,if=ide -hdb vm-100-disk-9.raw -cpu host\n"
                             "cicustom: user=st:snippets/u.yaml,network=st:snippets/n.yaml\n"
                             "efidisk0: st:100/efi.raw,efitype=4m\n"
                             "hookscript: st:snippets/hook.pl\n"
                             "ide0: none,media=cdrom\n"
                             "ide1: st:100/vm-100-cloudinit.qcow2,media=cdrom\n"
                             "ide2: st:iso/a.iso,media=cdrom\n"
                             "lxc.mount.entry: /srv/share share none bind\n"
                             "lxc.rootfs.path = /srv/root\n"
                             "mp0: /srv/bound,mp=/data\n"
                             "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n"
                             "scsi0: st:9/base-9-disk-0.raw/100/vm-100-disk-0.qcow2\n"
                             "tpmstate0: st:100/tpm.raw\n"
                             "unused0: st:100/old.raw\n"
                             "virtiofs0: media,cache=auto\n"
                             "[PENDING]\nscsi1: st:100/new.raw\n"
                             "[special:fleecing]\nfleecing-images: st:100/f0.raw,st:100/f1.raw\n"
                             "[one]\nvmstate: st:100/state.raw\nscsi1: st:100/past.raw\n"
                             "[two]\nscsi1: st:100/past.raw\n",
                             STOPPED);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        GUEST_EACH_DISK_REF (n, &g)
                strbuf_addf(&b, "%s %s %s [%s]\n", n->slot, disk_ref_role_to_string(n->role), n->volid ?: n->path,
                            n->section ?: "");
        assert_string_equal(b.data, "args argument /srv/a.img []\n"
                                    "args unknown vm-100-disk-9.raw []\n"
                                    "cicustom snippet st:snippets/u.yaml []\n"
                                    "cicustom snippet st:snippets/n.yaml []\n"
                                    "efidisk0 efi st:100/efi.raw []\n"
                                    "hookscript hookscript st:snippets/hook.pl []\n"
                                    "ide1 cloud-init st:100/vm-100-cloudinit.qcow2 []\n"
                                    "ide2 medium st:iso/a.iso []\n"
                                    "lxc.mount.entry directory /srv/share []\n"
                                    "lxc.rootfs.path unknown /srv/root []\n"
                                    "mp0 directory /srv/bound []\n"
                                    "scsi0 disk st:9/base-9-disk-0.raw/100/vm-100-disk-0.qcow2 []\n"
                                    "scsi0 backing st:9/base-9-disk-0.raw []\n"
                                    "tpmstate0 tpm st:100/tpm.raw []\n"
                                    "unused0 unused st:100/old.raw []\n"
                                    "virtiofs0 directory mapping:media []\n"
                                    "scsi1 disk st:100/new.raw [PENDING]\n"
                                    "fleecing-images scratch st:100/f0.raw [special:fleecing]\n"
                                    "fleecing-images scratch st:100/f1.raw [special:fleecing]\n"
                                    "vmstate memory st:100/state.raw [one]\n"
                                    "scsi1 disk st:100/past.raw [one]\n");
        assert_int_equal(disk_ref_get_formats(&g, guest_find_disk_ref(&g, "st:100/tpm.raw")), STORAGED_FORMAT_RAW);
        assert_int_equal(disk_ref_get_formats(&g, guest_find_disk_ref(&g, "st:snippets/hook.pl")), 0);
}

static void a_mapping_has_a_path_for_each_node(void **state)
{
        static const char text[] =
                "other\n\tmap node=n2,path=/no\n\nmedia\n\tmap node=n1,path=/a\n\tmap path=/b,node=n2\n";
        AUTO(freep) char *path = NULL;

        (void) state;
        assert_int_equal(guestconf_find_mapping(text, strlen(text), "media", "n3", &path), -ENOENT);
        assert_int_equal(guestconf_find_mapping(text, strlen(text), "media", "n2", &path), 0);
        assert_string_equal(path, "/b");
}

static void verdicts(void **state)
{
        /*
         * The test cases. The expected result has a letter for each intended operation, in the order of their enum: '.'
         * passes, 'w' warns, 's' switches, 'X' refuses.
         */
        static const struct {
                const char *conf;
                enum state state;
                const char *expected;
        } cases[] = {
                { "scsi0: st:100/other.raw", ATTACHED, "......." },
                { "scsi0: " VOLID, STOPPED, "...wssX" },
                { "scsi0: " VOLID, ATTACHED, "XXXXXsX" },
                { "scsi0: " VOLID, RUNNING, "...wsXX" }, /* the disk was unplugged from the running guest */
                { "scsi0: " VOLID, UNASKED, "XXXXXXX" },
                { "rootfs: " VOLID, CONTAINER, "XXXXXXX" },
                { "ide2: " VOLID ",media=cdrom", ATTACHED, ".XXXXsX" },
                { "tpmstate0: " VOLID, RUNNING, "XXXXXXX" },
                { "unused0: " VOLID, RUNNING, "...wssX" },
                { "unused0: " VOLID, UNASKED, "...wsXX" },
                { "vmstate: " VOLID, RUNNING, "...wssX" },
                { "[old]\nscsi0: " VOLID, CONTAINER, "...wssX" },
                { "[special:fleecing]\nfleecing-images: " VOLID, RUNNING, "...wXXX" },
                { "hookscript: " VOLID, STOPPED, "...wssX" },
                { "hookscript: " VOLID, RUNNING, ".XXXXsX" },
                { "cicustom: user=" VOLID, UNASKED, ".XXXXXX" },
                { "future0: " VOLID, STOPPED, "...XXXX" },
                { "future0: " VOLID, RUNNING, "XXXXXXX" },
                { "future0: " VOLID ".old", RUNNING, "......." },
                { "scsi0: " VOLID "\nargs: -hdb vm-100-disk-0.raw", STOPPED, "...XXXX" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO(guest_deinit) Guest g = make_guest(cases[i].conf, cases[i].state);
                char found[IN_USE_DISCARD + 2] = "";

                for (enum in_use_intent intent = 0; intent <= IN_USE_DISCARD; intent++)
                        found[intent] = ".wsX"[in_use_judge(&g, VOLID, intent, NULL, NULL)];
                if (!str_eq(found, cases[i].expected))
                        fail_msg("case %zu (%s): %s instead of %s", i, cases[i].conf, found, cases[i].expected);
        }
}

static void a_template_moves_before_its_clones_and_outlasts_them(void **state)
{
        AUTO(guest_deinit) Guest g = make_guest("scsi0: st:base-9-disk-0/vm-100-disk-0", STOPPED);

        (void) state;
        assert_int_equal(in_use_judge(&g, "st:base-9-disk-0", IN_USE_MOVE, NULL, NULL), IN_USE_PASS);
        assert_int_equal(in_use_judge(&g, "st:base-9-disk-0", IN_USE_DISCARD, NULL, NULL), IN_USE_REFUSE);
        assert_int_equal(in_use_judge(&g, "st:vm-100-disk-0", IN_USE_RENAME, NULL, NULL), IN_USE_SWITCH);
}

static void a_silent_domain_may_have_a_new_disk(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory v = { 0 };
        Guest g = make_guest("scsi0: " VOLID "\n", UNASKED);

        (void) state;
        assert_int_equal(inventory_add(&v, &g), 0);
        assert_int_equal(in_use_check(&v, "st:100/vm-100-disk-1.raw", IN_USE_FREE, &err), 0);
        v.guests.items[0].owner = GUEST_LIBVIRT;
        assert_int_equal(in_use_check(&v, "st:100/vm-100-disk-1.raw", IN_USE_FREE, &err), -EBUSY);
        assert_int_equal(in_use_check(&v, "san:vm-100-disk-1", IN_USE_CHANGE, &err), -EBUSY);
        assert_int_equal(in_use_check(&v, "st:1000/vm-1000-disk-1.raw", IN_USE_FREE, &err), 0);
        assert_int_equal(in_use_check(&v, "st:10/vm-10-disk-1.raw", IN_USE_FREE, &err), 0);
        v.guests.items[0].is_unasked = false;
        assert_int_equal(in_use_check(&v, "st:100/vm-100-disk-1.raw", IN_USE_FREE, &err), 0);
}

static void a_guest_in_a_journal_of_0_2_0_is_understood(void **state)
{
        AUTO_JSON *o = json_tokener_parse(
                "{\"id\":\"100\",\"node\":\"n2\",\"owner\":\"pve\",\"vmid\":100,\"running\":1,\"pid\":7,"
                "\"disks\":[{\"key\":\"scsi0\",\"volume\":\"st:a\",\"attached\":1},"
                "{\"key\":\"tpmstate0\",\"volume\":\"st:b\",\"configured\":1}],"
                "\"open\":[\"st:a\",\"st:c\"],\"volumes\":[\"st:a\",\"st:b\",\"st:c\",\"st:d\"]}");
        AUTO(guest_deinit) Guest g = { 0 };

        (void) state;
        assert_int_equal(guest_from_json(o, &g), 0);
        assert_int_equal(in_use_judge(&g, "st:a", IN_USE_FREE, NULL, NULL), IN_USE_REFUSE);
        assert_int_equal(in_use_judge(&g, "st:b", IN_USE_FREE, NULL, NULL), IN_USE_REFUSE);
        assert_int_equal(in_use_judge(&g, "st:c", IN_USE_FREE, NULL, NULL), IN_USE_REFUSE);
        assert_int_equal(in_use_judge(&g, "st:d", IN_USE_FREE, NULL, NULL), IN_USE_WARN);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_kind_of_reference_is_read),
                cmocka_unit_test(a_mapping_has_a_path_for_each_node),
                cmocka_unit_test(verdicts),
                cmocka_unit_test(a_silent_domain_may_have_a_new_disk),
                cmocka_unit_test(a_template_moves_before_its_clones_and_outlasts_them),
                cmocka_unit_test(a_guest_in_a_journal_of_0_2_0_is_understood),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
