/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Entries of Proxmox VE's HA and replication that name the node or one of its guests. */
#include "core/separate/parts.h"

#define FILE_MAX (1u << 20)

static const struct ManagerFile {
        const char *name, *list, *code;
        bool is_by_guest; /* the id of a section begins with a VMID */
} files[] = {
        { "ha/resources.cfg", "ha", "HA", true },
        { "ha/groups.cfg", "ha", "HA" },
        { "ha/rules.cfg", "ha", "HA" },
        { "replication.cfg", "replication", "REPLICATION", true },
};

static bool names_guest(const Section *s, json_object *plan)
{
        json_object *guest;

        EACH_ROW (guest, json_get(plan, "guests"))
                if (json_get_uint(guest, "vmid", UINT64_MAX) == strtoul(s->id, NULL, 10))
                        return true;
        return false;
}

/* Lists have the form "n1:2,n2". */
static bool names_node(const Section *s, const char *node)
{
        for (const SectionPair *p = s->pairs; p && p < s->pairs + s->n_pairs; p++) {
                AUTO(strlist_deinit) StrList words = STRLIST_INIT;

                if ((str_eq(p->key, "nodes") || str_eq(p->key, "source") || str_eq(p->key, "target")) &&
                    (strlist_split(&words, p->value, ",;: ") < 0 || strlist_has(&words, node)))
                        return true;
        }
        return false;
}

static int add_file(const Core *c, const struct ManagerFile *f, json_object *plan)
{
        AUTO(section_file_deinit) SectionFile parsed = SECTION_FILE_INIT;
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        AUTO(freep) char *path = NULL, *bytes = NULL;
        size_t len = 0;
        int r = str_printf(&path, "%s/%s", c->paths.cluster, f->name);

        if (r >= 0)
                r = fs_read_file(path, FILE_MAX, &bytes, &len);
        if (r >= 0)
                r = textfile_read(bytes, len, TEXTFILE_TRIM, &text);
        if (r >= 0)
                r = section_file_parse(&text, &parsed);
        for (size_t i = 0; r >= 0 && i < parsed.n_sections; i++) {
                const Section *s = &parsed.sections[i];
                AUTO(freep) char *entry = NULL;

                if (!(f->is_by_guest && names_guest(s, plan)) && !names_node(s, row_text(plan, "node")))
                        continue;
                finding_add(plan, f->code, "%s has the entry '%s: %s'", f->name, s->type, s->id);
                r = str_printf(&entry, "%s: %s", s->type, s->id);
                if (r >= 0)
                        r = json_push(json_get(plan, f->list), json_object_new_string(entry));
        }
        return r == -ENOENT ? 0 : r;
}

int plan_add_managers(Core *c, void *plan, struct storaged_error *err)
{
        for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
                int r = add_file(c, &files[i], plan);

                if (r < 0)
                        return error_set(err, r, "can't read %s/%s: %s", c->paths.cluster, files[i].name,
                                         fs_strerror(r));
        }
        return 0;
}
