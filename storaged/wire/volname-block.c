/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names of volumes that are not files: block devices named by storaged or Proxmox VE (PREFIX-VMID-REST, on some types
 * with the base before it), and names given by a server.
 */
#include "wire/volname-parts.h"

#include "base/parse.h"
#include "base/str.h"

#define N_ELEMENTS(a) (sizeof(a) / sizeof((a)[0]))

typedef struct BlockPrefix {
        const char *text;
        bool is_base;
        const char *format;
} BlockPrefix;

static const BlockPrefix lvm_prefixes[] = { { "vm-", false, "raw" }, { NULL } };
static const BlockPrefix base_prefixes[] = { { "vm-", false, "raw" }, { "base-", true, "raw" }, { NULL } };
static const BlockPrefix zfs_prefixes[] = {
        { "vm-", false, "raw" },
        { "base-", true, "raw" },
        { "subvol-", false, "subvol" },
        { "basevol-", true, "subvol" },
        { NULL },
};

static const BlockPrefix *parse_block_name(const BlockPrefix *prefixes, const char *s, size_t len, uint32_t *ret_vmid)
{
        for (; prefixes->text; prefixes++) {
                size_t n = strlen(prefixes->text), digits;

                if (len <= n || strncmp(s, prefixes->text, n) != 0)
                        continue;
                n += strspn(s + n, "0"); /* Proxmox VE accepts vm-0100-disk-0, which is not vm-100-disk-0 */
                digits = strspn(s + n, "0123456789");
                if (len < n + digits + 2 || s[n + digits] != '-' || parse_vmid(s + n, digits, ret_vmid) < 0)
                        return NULL;
                return prefixes;
        }
        return NULL;
}

static const char *parse_block(struct storaged_volname *v, const BlockPrefix *prefixes, bool has_clones,
                               const char *expected)
{
        const char *slash = strchr(v->volname, '/'), *name = v->volname;
        const BlockPrefix *p;

        for (const char *s = v->volname; *s; s++)
                if (is_blank(*s) || *s == '@' || *s == '#')
                        return MSG(BLANKS_AND_NOT_ALLOWED, "blanks, '@' and '#' are not allowed");
        if (slash) {
                if (!has_clones || strchr(slash + 1, '/'))
                        return MSG(HAS_TOO_MANY_PARTS, "it has too many parts");
                p = parse_block_name(prefixes, name, (size_t) (slash - name), &v->basevmid);
                if (!p || !p->is_base)
                        return expected;
                set_name(v->basename, name, (size_t) (slash - name));
                name = slash + 1;
        }
        p = parse_block_name(prefixes, name, strlen(name), &v->vmid);
        if (!p)
                return expected;
        v->content = STORAGED_CONTENT_IMAGES;
        v->is_base = p->is_base;
        set_name(v->name, name, strlen(name));
        set_format(v, "", p->format);
        return NULL;
}

/* What device-mapper and LVM accept, except names that could be taken for an option. */
static const char *check_lv_name(const char *s)
{
        size_t len = strlen(s);

        if (len > 127)
                return MSG(NAME_LOGICAL_VOLUME_CAN_MOST,
                           "the name of a logical volume can have at most 127 characters");
        for (size_t i = 0; i < len; i++)
                if (!is_alnum(s[i]) && !strchr("-_.", s[i]))
                        return MSG(NAME_LOGICAL_VOLUME,
                                   "the name of a logical volume can only have letters, digits, '-', '_' and '.'");
        if (len == 0 || !is_alnum(s[0]) || !is_alnum(s[len - 1]))
                return MSG(NAME_LOGICAL_VOLUME_MUST_BEGIN_END,
                           "the name of a logical volume must begin and end with a letter or digit");
        return NULL;
}

const char *volname_parse_lvm(struct storaged_volname *v)
{
        bool is_qcow2 = str_ends_with(v->volname, ".qcow2"), has_base = is_qcow2 && str_skip(v->volname, "base-");
        const char *wrong = has_base ? NULL : check_lv_name(v->volname);

        wrong = wrong
                        ?: parse_block(v, has_base ? base_prefixes : lvm_prefixes, has_base,
                                       MSG(EXPECTED_VM_VMID_NAME, "expected vm-VMID-NAME"));
        if (!wrong && has_base)
                wrong = check_lv_name(v->name);
        if (!wrong && v->basename[0])
                wrong = v->is_base ? MSG(TEMPLATE_CANNOT_LINKED_CLONE, "a template can't be a linked clone")
                                   : check_lv_name(v->basename);
        if (!wrong && is_qcow2)
                set_format(v, "", "qcow2");
        return wrong;
}

const char *volname_parse_lvmthin(struct storaged_volname *v)
{
        const char *wrong = check_lv_name(v->volname);

        return wrong ? wrong
                     : parse_block(v, base_prefixes, false,
                                   MSG(EXPECTED_VM_VMID_NAME_BASE, "expected vm-VMID-NAME or base-VMID-NAME"));
}

const char *volname_parse_rbd(struct storaged_volname *v)
{
        return parse_block(v, base_prefixes, true,
                           MSG(EXPECTED_VM_VMID_NAME_BASE_OR,
                               "expected vm-VMID-NAME, base-VMID-NAME or base-VMID-NAME/vm-VMID-NAME"));
}

const char *volname_parse_zfs(struct storaged_volname *v)
{
        return parse_block(v, zfs_prefixes, true,
                           MSG(EXPECTED_VM_BASE_SUBVOL_BASEVOL, "expected vm-, base-, subvol- or basevol-VMID-NAME, "
                                                                "with the base and a slash in front for a clone"));
}

/* --- names given by a server */

const char *volname_parse_iscsi(struct storaged_volname *v)
{
        static const char expected[] = MSG(EXPECTED_CHANNEL_ID_LUN_NAME, "expected CHANNEL.ID.LUN.NAME");
        const char *s = v->volname;

        for (unsigned i = 0; i < 3; i++) {
                size_t n = strspn(s, "0123456789");

                if (n == 0 || s[n] != '.')
                        return expected;
                s += n + 1;
        }
        if (*s == '\0')
                return expected;
        for (; *s; s++)
                if (is_blank(*s) || *s == '/')
                        return MSG(BLANKS_NOT_ALLOWED, "blanks and '/' are not allowed");
        v->content = STORAGED_CONTENT_IMAGES;
        set_name(v->name, v->volname, strlen(v->volname));
        set_format(v, "", "raw");
        return NULL;
}

const char *volname_parse_iscsidirect(struct storaged_volname *v)
{
        const char *number = str_skip(v->volname, "lun");
        size_t n = number ? strspn(number, "0123456789") : 0;

        if (n == 0 || n > 9 || number[n] != '\0')
                return "expected lunN";
        v->content = STORAGED_CONTENT_IMAGES;
        set_name(v->name, number, n); /* only the number, as in Proxmox VE */
        set_format(v, "", "raw");
        return NULL;
}

/* As multipath writes them: a digit for the type and the name, an NVMe prefix, or VENDOR_MODEL_SERIAL. */
static bool is_wwid(const char *s)
{
        if (s[0] >= 'A' && s[0] <= 'Z')
                return strchr(s, '_');
        if (s[0] >= '0' && s[0] <= '9')
                return strlen(s) >= 4 && s[1] != '.';
        if (str_skip(s, "nvme-")) /* the type nvmeof has only such names, and no other type has a volume with one */
                s += strlen("nvme-");
        return str_skip(s, "eui.") || str_skip(s, "nvme.") || str_skip(s, "uuid.");
}

/*
 * The whole name is the WWID; a LUN belongs to no guest. Other spellings of it are refused: they would be other volumes
 * to the leases, and two nodes could use the LUN exclusively at the same time.
 */
const char *volname_parse_lun(struct storaged_volname *v)
{
        static const char expected[] =
                MSG(EXPECTED_WWID_LUN_LIST_SHOWS, "expected a WWID as `pvesm lun list` shows it");
        size_t n = strlen(v->volname);

        if (!is_wwid(v->volname))
                return expected;
        for (size_t i = 0; i < n; i++)
                if (v->volname[i] <= ' ' || v->volname[i] > '~' || v->volname[i] == '/' || v->volname[i] == '"')
                        return expected;
        v->content = STORAGED_CONTENT_IMAGES;
        set_name(v->name, v->volname, n);
        set_format(v, "", "raw");
        return NULL;
}

/* 2026-11-21T10:00:00Z: checks the shape and the range of each field. */
static bool is_rfc3339(const Component *c)
{
        static const char shape[] = "0000-00-00T00:00:00Z";
        static const struct {
                unsigned at, min, max;
        } fields[] = { { 5, 1, 12 }, { 8, 1, 31 }, { 11, 0, 23 }, { 14, 0, 59 }, { 17, 0, 60 } };

        if (c->len != sizeof(shape) - 1)
                return false;
        for (size_t i = 0; i < c->len; i++)
                if (shape[i] == '0' ? !is_digit(c->s[i]) : c->s[i] != shape[i])
                        return false;
        for (size_t i = 0; i < N_ELEMENTS(fields); i++) {
                unsigned n = (unsigned) (c->s[fields[i].at] - '0') * 10 + (unsigned) (c->s[fields[i].at + 1] - '0');

                if (n < fields[i].min || n > fields[i].max)
                        return false;
        }
        return true;
}

const char *volname_parse_pbs(struct storaged_volname *v)
{
        static const char *const kinds[] = { "vm", "ct", "host" };
        Component c[COMPONENTS_MAX];
        const char *wrong;
        size_t n, kind;

        wrong = volname_split(v->volname, c, &n);
        if (wrong)
                return wrong;
        if (n != 4 || !str_skip(v->volname, "backup/"))
                return "expected backup/vm/ID/TIME, backup/ct/ID/TIME or backup/host/ID/TIME";
        for (kind = 0; kind < N_ELEMENTS(kinds); kind++)
                if (strlen(kinds[kind]) == c[1].len && memcmp(kinds[kind], c[1].s, c[1].len) == 0)
                        break;
        if (kind == N_ELEMENTS(kinds))
                return "the type of a backup must be vm, ct or host";
        for (size_t i = 0; i < c[2].len; i++)
                if (!is_alnum(c[2].s[i]) && (i == 0 || !strchr("-_.", c[2].s[i])))
                        return "the id of a backup group can only have letters, digits, '-', '_' and '.'";
        if (!is_rfc3339(&c[3]))
                return "the time of a backup must look like 2026-11-21T10:00:00Z";
        v->content = STORAGED_CONTENT_BACKUP;
        if (kind < 2)
                (void) parse_vmid(c[2].s, c[2].len, &v->vmid); /* groups with other names have no owner */
        set_name(v->name, c[1].s, strlen(c[1].s));
        set_format(v, "pbs-", kinds[kind]);
        return NULL;
}
