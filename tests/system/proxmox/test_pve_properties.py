#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Proxmox VE keeps each property that a plugin declares, and nobody has to name it in the Perl code."""
import json
import shutil
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, main, run
from tests.lib.proxmox import pveplugin

NEW_ROWS = """{ .name = "colour", .type = STORAGED_PROPERTY_STRING, .flags = STORAGED_PROPERTY_FIXED },
              { .name = "pin", .type = STORAGED_PROPERTY_STRING, .flags = STORAGED_PROPERTY_SECRET },"""


def proxmox_release():
    """For tests/pve/lib/Loader.pm: the types of the compatibility reference, and nvmeof of version 9.3."""
    rows = [line.split("\t") for line in Path(REPO, "tests/data/config/types.tsv").read_text().splitlines() if not line.startswith("#")]
    base, types = ["bwlimit", "content", "disable", "nodes", "shared"], {}
    defined = set(base)
    for row in rows:
        names = set(" ".join(row[2:6]).split()) - {"-"}
        types[row[0]] = {"defines": sorted(names - defined), "uses": sorted(names)}
        defined |= names
    types["nvmeof"] = {"defines": ["fast-io-fail-tmo", "portals", "subsysnqn"], "uses": base[:4], "isolated": 1}
    return {"base": base, "types": types}


@pveplugin.needs_perl()
class Properties(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "pve", "tests/pve":
            shutil.copytree(f"{REPO}/{folder}", self.top / folder)

    def perl(self, expression, text=""):
        """Its value, after Proxmox VE has loaded the plugin."""
        script = f"my $loaded = Loader::load(decode_json($ARGV[0])); print encode_json([{expression}])"
        r = run("perl", f"-I{self.top}/tests/pve/lib", "-MLoader", "-MJSON", "-e", script, json.dumps(proxmox_release()), text)
        self.assertEqual(r.err, "")
        return r.json[0]

    def rewritten(self, text):
        return self.perl("Loader::rewrite($ARGV[1])", text)

    def generate(self, *plugins, check=True):
        return run(f"{REPO}/tools/pve-properties", f"{BUILD}/storaged", *plugins, check=check)

    def example_as(self, name):
        """The example plugin under the name of another type, with two more rows in its table."""
        folder = shutil.copytree(f"{REPO}/plugins/example", self.top / name / "example")
        text = (folder / "example.c").read_text().replace('.name = "example"', f'.name = "{name}"')
        (folder / "example.c").write_text(text.replace('{ .name = "content" },', '{ .name = "content" },' + NEW_ROWS))
        run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", f"-I{REPO}/storaged/include", f"-I{folder.parent}", "-o", self.top / f"{name}.so",
            *folder.glob("*.c"))
        return self.top / f"{name}.so"

    def test_a_property_that_only_a_plugin_declares_survives_a_rewrite(self):
        names = "dir", "lvmthin"  # storaged serves the volumes of the first type, and not those of the second
        text = "".join(f"{name}: my-{name}\n\tcolour red\n\tcontent images\n\tmax-volumes 5\n\n" for name in names)
        self.assertEqual(self.rewritten(text), "".join(f"{name}: my-{name}\n\tcontent images\n\n" for name in names))

        (self.top / "pve/Storaged/AddedProperties.pm").write_text(self.generate(*map(self.example_as, names)).out)
        self.assertEqual(self.rewritten(text), text)
        schema = self.perl("$loaded->{classes}{dir}->properties()")
        self.assertEqual({key: schema["max-volumes"][key] for key in ("type", "minimum", "maximum")},
                         {"type": "integer", "minimum": 1, "maximum": 1000000})
        options = self.perl("$loaded->{classes}{lvmthin}->options()")
        self.assertEqual((options["colour"], options["max-volumes"]), ({"optional": 1, "fixed": 1}, {"optional": 1}))
        self.assertNotIn("pin", options)
        self.assertTrue(self.perl("$loaded->{classes}{lvmthin}->can('activate_volume') == PVE::Storage::Plugin->can('activate_volume')"))

    def test_all_properties_of_our_plugins_survive_a_rewrite(self):
        types = run(f"{BUILD}/storaged", "--root", self.top / "root", "--dump-schema").json["types"]
        text = ""
        for entry in types:
            if entry["plugin"] and entry["type"] not in ("example", "nvme"):  # Proxmox VE is not told of these two types
                lines = "".join(f"\t{row['name']} 1\n" for row in entry["properties"] if not row["secret"])
                text += f"{entry['type']}: my-{entry['type']}\n{lines}\n"
        self.assertIn("\tthin-step 1\n", text)
        self.assertEqual(self.rewritten(text), text)

    def test_a_type_that_lacks_nothing_keeps_its_class(self):
        classes = self.perl("$loaded->{classes}")
        self.assertEqual([classes[name] for name in ("nvmeof", "pbs")], ["PVE::Storage::NvmeofPlugin", "PVE::Storage::PbsPlugin"])

    def test_a_plugin_that_does_not_load_fails_the_build(self):
        (self.top / "broken.so").write_text("no library")
        r = self.generate(f"{BUILD}/plugins/dir.so", self.top / "broken.so", check=False)
        self.assertEqual((r.rc, r.out), (1, ""))
        self.assertRegex(r.err, "can't load .*/broken.so")


if __name__ == "__main__":
    main()
