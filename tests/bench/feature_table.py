# SPDX-License-Identifier: GPL-2.0-or-later
"""The features that feature_figures.py and lab_feature_figures.py time, and how each interface and the plain tools carry them out.

A story is a list of features, of which each builds on those before. The site replaces each {name} in the texts, and has the
methods that `prepare` names.
"""
from typing import NamedTuple


class Page(NamedTuple):
    """A step in the web interface; web/tests/features.test.ts explains the members."""
    address: str
    opener: str = ""
    item: str = ""
    values: dict[str, str | bool] = {}
    radio: str = ""
    file: str = ""
    shown: str = ""
    said: str = ""


class Feature(NamedTuple):
    """An interface that does not offer the feature has an empty member."""
    name: str
    command: str  # the arguments of storagectl
    api: str  # METHOD PATH NAME=VALUE...
    plain: str = ""  # a shell script that does the same without storaged
    plugin: str = ""  # a call of PVE::Storage, as tests/pve/call takes it
    page: Page | None = None
    program: str = ""  # a shell script that uses storaged's volume, and calls no interface
    prepare: str = ""  # a method of the site, which runs first and is not timed
    has_guest: bool = False  # a guest writes meanwhile


ONE = "/nodes/localhost/storage/one"
GUEST = "/nodes/localhost/qemu/web"
DISK = "900/vm-900-disk-0.qcow2"
TEMPLATE = "901/base-901-disk-0.qcow2"


def on_volume(storage: str, name: str, item: str, values: dict[str, str | bool] | None = None, radio: str = "") -> Page:
    return Page(f"/storage/{storage}?q={name}", f"Actions for {name}", item, values or {}, radio)


def on_snapshot(opener: str) -> Page:
    return Page(f"/storage/one/volumes/{DISK.replace('/', '%2F')}?q=vm-900", opener)


def on_guest(item: str, values: dict[str, str | bool] | None = None, radio: str = "") -> Page:
    return Page("/guests/web", "Actions for web", item, values or {}, radio)


def for_each_disk(script: str) -> str:
    return f"for disk in {{targets}}; do {script}; done"


VOLUME = [
    Feature("create a volume", "alloc one 900 vm-900-disk-0.qcow2 {gib}G", f"POST {ONE}/content vmid=900 filename=vm-900-disk-0.qcow2 size={{gib}}G",
            f"mkdir one/images/900; qemu-img create -f qcow2 -o preallocation=metadata one/images/{DISK} {{gib}}G; sync one/images/{DISK}",
            '["vdisk_alloc", "one", 900, "qcow2", "vm-900-disk-0.qcow2", {kib}]',
            Page("/storage/one?q=vm-900", "Create volume", values={"Guest ID": "900", "Size (GiB)": "{gib}", "Format": "qcow2"})),
    Feature("activate it", f"activate one:{DISK}", f"POST {ONE}/activate volume={DISK}", plugin=f'["activate_volumes", ["one:{DISK}"]]',
            prepare="fill_volume"),
    Feature("deactivate it", f"deactivate one:{DISK}", f"POST {ONE}/deactivate volume={DISK}", plugin=f'["deactivate_volumes", ["one:{DISK}"]]'),
    Feature("enlarge it by 1 GiB", f"resize one:{DISK} {{larger_gib}}G", f"PUT {ONE}/resize volume={DISK} size={{larger_gib}}G",
            f"qemu-img resize --preallocation=metadata one/images/{DISK} +1G", f'["volume_resize", "one:{DISK}", {{larger_bytes}}, 0]',
            on_volume("one", "vm-900-disk-0.qcow2", "Resize", {"Grow by (GiB)": "1"})),
    Feature("take a snapshot", f"snapshot add one:{DISK} last", f"POST {ONE}/snapshot volume={DISK} snapname=last",
            f"qemu-img snapshot -c last one/images/{DISK}", f'["volume_snapshot", "one:{DISK}", "last"]',
            on_volume("one", "vm-900-disk-0.qcow2", "Take snapshot", {"Name": "last"})),
    Feature("list its snapshots", f"snapshot list one:{DISK}", f"GET {ONE}/snapshot volume={DISK}", f"qemu-img snapshot -l one/images/{DISK}",
            page=on_snapshot("")._replace(shown='[aria-label="Roll back: last"]')),
    Feature("roll it back", f"snapshot rollback one:{DISK} last", f"POST {ONE}/rollback volume={DISK} snapname=last",
            f"qemu-img snapshot -a last one/images/{DISK}", f'["volume_snapshot_rollback", "one:{DISK}", "last"]', on_snapshot("Roll back: last")),
    Feature("remove the snapshot", f"snapshot remove one:{DISK} last", f"DELETE {ONE}/snapshot volume={DISK} snapname=last",
            f"qemu-img snapshot -d last one/images/{DISK}", f'["volume_snapshot_delete", "one:{DISK}", "last", 0]', on_snapshot("Remove: last")),
    Feature("copy it with its snapshots", f"copy one:{DISK} one:902/vm-902-disk-0.qcow2",
            f"POST {ONE}/content/one:{DISK} target=one:902/vm-902-disk-0.qcow2",
            f"mkdir one/images/902; cp one/images/{DISK} one/images/902/vm-902-disk-0.qcow2; sync one/images/902/*"),
    Feature("export it", f"export one:{DISK} qcow2+size {{top}}/exported --with-snapshots 1", "", f"cp one/images/{DISK} exported; sync exported"),
    Feature("import it", "import one:904/vm-904-disk-0.qcow2 qcow2+size {top}/exported --with-snapshots 1", "",
            "mkdir one/images/904; cp exported one/images/904; sync one/images/904/exported"),
    Feature("move it", f"move one:{DISK} two --delete 1", f"POST {ONE}/content/one:{DISK}/move target-storage=two delete=1",
            f"mkdir two/images/900; cp one/images/{DISK} two/images/900; sync two/images/{DISK}; rm one/images/{DISK}",
            page=on_volume("one", "vm-900-disk-0.qcow2", "Move",
                           {"Remove the old volume afterwards": True}, "two")),
    Feature("remove it", f"free two:{DISK}", f"DELETE /nodes/localhost/storage/two/content/{DISK}", f"rm two/images/{DISK}",
            f'["vdisk_free", "two:{DISK}", 0]',
            on_volume("two", "vm-900-disk-0.qcow2", "Remove", {"Type vm-900-disk-0.qcow2 to confirm": "vm-900-disk-0.qcow2"})),
    Feature("give a volume to another guest", "rename one:902/vm-902-disk-0.qcow2 --vmid 901",
            f"POST {ONE}/rename volume=902/vm-902-disk-0.qcow2 vmid=901",
            "mkdir one/images/901; mv one/images/902/vm-902-disk-0.qcow2 one/images/901/vm-901-disk-0.qcow2",
            '["rename_volume", "one:902/vm-902-disk-0.qcow2", 901, null]', on_volume("one", "vm-902-disk-0.qcow2", "Rename", {"Guest ID": "901"}),
            prepare="drop_snapshots"),
    Feature("make it a template", "template one:901/vm-901-disk-0.qcow2", f"POST {ONE}/template volume=901/vm-901-disk-0.qcow2",
            f"mv one/images/901/vm-901-disk-0.qcow2 one/images/{TEMPLATE}; chmod 444 one/images/{TEMPLATE}",
            '["vdisk_create_base", "one:901/vm-901-disk-0.qcow2"]', on_volume("one", "vm-901-disk-0.qcow2", "Convert to template")),
    Feature("make a linked clone", f"clone one:{TEMPLATE} 903", f"POST {ONE}/clone volume={TEMPLATE} vmid=903",
            f"mkdir one/images/903; qemu-img create -f qcow2 -b ../{TEMPLATE} -F qcow2 one/images/903/vm-903-disk-0.qcow2",
            f'["vdisk_clone", "one:{TEMPLATE}", 903]', on_volume("one", "base-901-disk-0.qcow2", "Clone", {"Guest ID": "903"})),
]

COPY_DISKS = "for file in {source}; do qemu-img convert -O qcow2 -t none $file {target}/$(basename $file).{suffix}; done"

LIBVIRT_GUEST = [
    Feature("list the guests with their disks", "guest list", "GET /nodes/localhost/guests", "virsh domstats --state --block",
            page=Page("/guests", shown="table a"), prepare="define_guest"),
    Feature("start a guest", "guest start web", f"POST {GUEST}/status/start", "virsh start web", page=on_guest("Start")),
    Feature("add a disk", "guest disk add web --storage one --size 1G", f"POST {GUEST}/disks storage=one size=1G",
            "qemu-img create -f qcow2 one/images/800/added 1G;"
            "virsh attach-disk web $PWD/one/images/800/added {added} --subdriver qcow2 --cache none --persistent",
            page=Page("/guests/web", "Add a disk", values={"Storage": "one", "Size (GiB)": "1"}), has_guest=True),
    Feature("enlarge a disk", "guest disk resize web vda 2G", f"PUT {GUEST}/disks/vda size=2G", "virsh blockresize web vda 2G",
            page=Page("/guests/web", "Actions for vda", "Resize", {"Grow by (GiB)": "1"}), has_guest=True),
    Feature("take a snapshot of the guest", "guest snapshot add web last", f"POST {GUEST}/snapshot snapname=last",
            "virsh snapshot-create-as web last",
            page=Page("/guests/web", "Take snapshot", values={"Name": "last"}), has_guest=True),
    Feature("remove that snapshot", "guest snapshot remove web last", f"DELETE {GUEST}/snapshot/last", "virsh snapshot-delete web last",
            page=Page("/guests/web", "Remove: last"), has_guest=True),
    Feature("back the guest up", "guest backup web --storage saved", f"POST {GUEST}/backup storage=saved",
            "virsh backup-begin web backup.xml; while virsh domjobinfo web | grep -q Backup; do :; done; sync saved/dump/web-*",
            page=Page("/guests/web", "Back up now", values={"Storage": "saved"}), prepare="describe_backup", has_guest=True),
    Feature("migrate it", "guest migrate web n2 --online", f"POST {GUEST}/migrate target=n2 online=1",
            "virsh migrate --live --p2p --unsafe --persistent --undefinesource --migrateuri tcp://{other_ip} web {other_uri}",
            page=on_guest("Migrate", radio="n2"), has_guest=True),
    Feature("move its disks", "guest move web two --delete 1", "POST /nodes/localhost/move guest=web target-storage=two delete=1",
            "mkdir two/images/800;" + for_each_disk("virsh blockcopy web $disk $PWD/two/images/800/$disk --transient-job --wait --pivot")
            + "; virsh dumpxml web > moved.xml; virsh define moved.xml; rm -r one/images/800",
            page=on_guest("Move all disks", {"Storage": "two"}), prepare="migrate_back", has_guest=True),
    Feature("switch it off", "guest stop web", f"POST {GUEST}/status/stop", "virsh destroy web", page=on_guest("Switch off")),
    Feature("roll the guest back", "guest snapshot rollback web old", f"POST {GUEST}/snapshot/old/rollback", "virsh snapshot-revert web old",
            page=Page("/guests/web", "Roll back: old"), prepare="add_snapshot"),
    Feature("clone it", "guest clone web shop --storage one", f"POST {GUEST}/clone name=shop storage=one",
            COPY_DISKS.format(source="two/images/800/*", target="one/images", suffix="clone") + "; virsh define shop.xml",
            page=on_guest("Clone", {"Name": "shop", "Storage": "one"}), prepare="remove_snapshot"),
    Feature("remove a disk", "guest disk remove web {added} --free 1", f"DELETE {GUEST}/disks/{{added}} free=1",
            "virsh detach-disk web {added} --config; rm two/images/800/{added}",
            page=Page("/guests/web", "Actions for {added}", "Detach and destroy", {"Type {added} to confirm": "{added}"})),
    Feature("verify its backup", "guest verify {backup}", "POST /nodes/localhost/storage/saved/content/{backup}/verify",
            "for file in saved/dump/web-*; do qemu-img check -T none $file; dd if=$file iflag=direct bs=4M | cksum; done",
            page=Page("/backup", "Actions for web,", "Verify"), prepare="find_backup"),
    Feature("restore it", "guest restore {backup} --storage one --name again",
            "POST /nodes/localhost/guests/restore volume={backup} storage=one name=again",
            COPY_DISKS.format(source="saved/dump/web-*", target="one/images", suffix="restored") + "; virsh define again.xml",
            page=Page("/backup", "Actions for web,", "Restore", {"Storage": "one", "New name": "again"})),
]

ADMINISTRATION = [
    Feature("add a storage", "add dir old --path {top}/old --shared 1 --content images,iso,backup",
            "POST /storage type=dir storage=old path={top}/old shared=1 content=images,iso,backup"),
    Feature("show the storages", "status", "GET /nodes/localhost/storage", "df one two saved spare/*", '["storage_info"]',
            Page("/storage", shown="table a")),
    Feature("list the volumes", "list one", f"GET {ONE}/content", "ls -l one/images/*", '["vdisk_list", "one"]',
            Page("/storage/one", shown="table a")),
    Feature("upload an ISO image", "upload two {iso} --content iso", "UPLOAD /nodes/localhost/storage/two/upload {iso}",
            "cp {iso} two/template/iso; sync two/template/iso/*", page=Page("/storage/two/iso", "Upload", file="{iso}")),
    Feature("prune backups", "prune-backups old --keep-last 1", "DELETE /nodes/localhost/storage/old/prunebackups prune-backups=keep-last=1",
            "ls old/dump/* | head -n -1 | xargs rm", page=Page("/storage/old/backup", "Prune", values={"Latest": "1"}), prepare="add_backups"),
    Feature("drain a storage", "drain old --to two", "POST /nodes/localhost/storage/old/drain to=two",
            "for folder in old/images/*; do cp -r $folder two/images; sync two/images/${{folder##*/}}/*; rm -r $folder; done",
            page=Page("/storage/old/drain?to=two", "Drain old", said="old is disabled"), prepare="add_drained"),
    Feature("remove a storage", "remove old", "DELETE /storage/old", page=Page("/storage?q=old", "Actions for old", "Remove")),
    Feature("look for problems", "doctor", "GET /nodes/localhost/doctor"),
    Feature("show the I/O of the disks", "top --once", "GET /cluster/io"),
    Feature("show the cluster", "cluster status", "GET /cluster/status", page=Page("/cluster", shown="table a")),
    Feature("list the tasks", "task list", "GET /nodes/localhost/tasks", page=Page("/tasks", shown="table a")),
    Feature("add a group", "group add night", "POST /access/groups groupid=night",
            page=Page("/access/groups", "Add group", values={"Name": "night"})),
    Feature("grant a permission", "acl add /storage/two --roles PVEAuditor --groups night",
            "PUT /access/acl path=/storage/two roles=PVEAuditor groups=night",
            page=Page("/access/permissions", "Add permission",
                      values={"Path": "/storage/two", "Granted to": "Group", "Group": "night", "Role": "PVEAuditor"})),
    Feature("save the configuration", "config backup {top}/config.tar.gz", "GET /cluster/config-backup", "tar czf config.tar.gz {cluster}"),
    Feature("write a support report", "report {top}/report.tar.gz", "GET /cluster/support-report"),
]

IBM = "/nodes/localhost/storage/ibm"
RAW = "vm-900-disk-0"
THIN = "vm-901-disk-0.qcow2"
FILL = "qemu-img bench -q -w -f qcow2 -t none -s 1M -c {mib} -d 4 --pattern 1 "

SAN = [
    Feature("create a zeroed volume", f"alloc ibm 900 {RAW} {{space}}M --format raw",
            f"POST {IBM}/content vmid=900 filename={RAW} size={{space}}M format=raw",
            f"lvcreate -y -L {{space}}M -n {RAW} plain; fallocate --punch-hole -l {{space}}M /dev/plain/{RAW}; lvchange -an plain/{RAW}",
            f'["vdisk_alloc", "ibm", 900, "raw", "{RAW}", {{kib}}]',
            Page("/storage/ibm", "Create volume", values={"Guest ID": "900", "Size (GiB)": "{gib}", "Format": "raw"})),
    Feature("double it, with zeroing", f"resize ibm:{RAW} {{larger_space}}M", f"PUT {IBM}/resize volume={RAW} size={{larger_space}}M",
            f"lvextend -L +{{space}}M plain/{RAW}; lvchange -ay plain/{RAW}; fallocate --punch-hole -o {{space}}M -l {{space}}M /dev/plain/{RAW};"
            f"lvchange -an plain/{RAW}", f'["volume_resize", "ibm:{RAW}", {{larger_bytes}}, 0]',
            on_volume("ibm", RAW, "Resize", {"Grow by (GiB)": "{gib}"})),
    Feature("remove the logical volume", f"free ibm:{RAW}", f"DELETE {IBM}/content/{RAW}", f"lvremove -y plain/{RAW}",
            f'["vdisk_free", "ibm:{RAW}", 0]',
            on_volume("ibm", RAW, "Remove", {f"Type {RAW} to confirm": RAW})),
    Feature("fill a thin disk with qemu-img", "", "", FILL + f"/dev/plain/{THIN}", program=FILL + f"/dev/ibm/{THIN}", prepare="add_thin_disk"),
    Feature("list the LUNs of all nodes", "lun list", "GET /cluster/luns", "multipath -ll", page=Page("/san", shown="table a")),
]

TAKEOVER = [
    Feature("take a volume over, with the fence", "activate ibm:vm-700-disk-0 --force", f"POST {IBM}/activate volume=vm-700-disk-0 force=1",
            "for lun in {plain_luns}; do sg_persist -o --reserve -K 1 -T 7 $lun; sg_persist -o --preempt -K 1 -S 3 -T 7 $lun; done;"
            "lvchange -ay plain/vm-700-disk-0", prepare="lose_node"),
    Feature("take another volume over", "activate ibm:vm-701-disk-0 --force", f"POST {IBM}/activate volume=vm-701-disk-0 force=1",
            "lvchange -ay plain/vm-701-disk-0"),
]
