# SPDX-License-Identifier: GPL-2.0-or-later
"""A stand-in for what Proxmox VE makes of multipath.cfg."""
MODULE = "/usr/share/perl5/PVE/Multipath/Config.pm"
KEYS = {"alias", "no-path-retry", "nodes", "paths-expected"}
# Valid for storaged 0.4.0. Proxmox VE would misread its layout and the second WWID, and delete its other keys.
OLD_FILE = ("defaults: all\n\tpolling-interval 3\n\n# the database\nwwid: {a}\n\tprio alua\n\n\talias db\n"
            "wwid: scsi-{b}\n\talias logs\n\tno-path-retry 7\n\tskip-kpartx no\n")


def read_entries(text):
    """{WWID: {key: value}}. Only an empty line ends a section, and anything that Proxmox VE would ignore is an error."""
    entries = {}
    for section in text.split("\n\n"):
        lines = [line for line in section.splitlines() if line and not line.lstrip().startswith("#")]
        if not lines:
            continue
        assert lines[0].startswith("wwid: ") and all(line[0] == "\t" for line in lines[1:]), section
        entry = entries[lines[0].split()[1]] = dict(line.split() for line in lines[1:])
        assert set(entry) <= KEYS, section
    return entries


def generate(text):
    """The drop-in pve-aliases.conf."""
    sections = ""
    for wwid, entry in read_entries(text).items():
        settings = "".join(f"\t\t{key.replace('-', '_')} {entry[key]}\n" for key in ("alias", "no-path-retry") if key in entry)
        sections += f"\tmultipath {{\n\t\twwid {wwid}\n{settings}\t}}\n"
    return f"# Managed by Proxmox VE.\nmultipaths {{\n{sections}}}\n"
