#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/check-layers refuses the name of a storage type in the daemon."""
import pathlib
import re
import shutil

from tests.lib.base.harness import REPO, DaemonTest, main, run


class TypeNames(DaemonTest):
    wants_daemon = False

    def check(self, file, line):
        """Checks a tree that has only the table of types, the plugin `mine`, and that line."""
        tree = pathlib.Path(self.tmp, "tree")
        shutil.rmtree(tree, ignore_errors=True)
        table = "storaged/core/config/schema-pve.c"
        for name, text in {table: pathlib.Path(REPO, table).read_text(), "plugins/mine/plugin.mk": "", "storaged/" + file: line}.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_text(text + "\n")
        shutil.copytree(f"{REPO}/tools", tree / "tools", ignore=lambda _, names: [n for n in names if not n.startswith("check-")])
        return run(tree / "tools/check-layers", check=False)

    def test_names_and_properties_are_refused(self):
        for file, line in [("modules/move/plan.c", 'return is(s, "zfspool");'),
                           ("modules/move/plan.h", '#define MINE "mine"'),
                           ("api/routes/x-api.c", 'if (str_skip(path, "rbd:"))'),
                           ("host/x.c", 'schema_find(schema, "dir");'),
                           ("modules/drain/x.c", "str_eq(s->type_name, LUN_PLUGIN)"),
                           ("modules/drain/x.c", 'vg = storage_config_get(s, "vgname");'),
                           ("core/volume/x.c", "return s->type->naming == STORAGED_NAMING_RBD;"),
                           ("core/volume/x.c", 'return strstr(volname, "-fleece-");'),
                           ("core/volume/x.c", 'layer = str_skip(lv, "snap_");'),
                           ("core/record-kinds.c", 'w.undo = "pvesm undrain {name}";'),
                           ("wire/qemu-args.c", 'is(driver, "rbd") || is(type, "nfs")')]:
            with self.subTest(line):
                result = self.check(file, line)
                self.assertEqual(result.rc, 1)
                self.assertRegex(result.out, f"storaged/{file}:1: ?{re.escape(line)}")

    def test_the_rooms_of_types_and_the_exceptions_pass(self):
        for file, line in [("modules/san/vg/vg.c", 'type = "lvm";'),
                           ("wire/qemu-args.c", 'is(driver, "rbd")'),
                           ("modules/proxmox/x.c", 'return strstr(volname, "-fleece-");'),
                           ("core/config/traits.c", "return s->type->naming == STORAGED_NAMING_RBD;"),
                           ("modules/move/x.c", '/* such as "nfs" */'),
                           ("modules/guest/x.c", 'json_add_string(args, "dir", dir);')]:
            with self.subTest(line):
                self.assertEqual(self.check(file, line).rc, 0)


if __name__ == "__main__":
    main()
