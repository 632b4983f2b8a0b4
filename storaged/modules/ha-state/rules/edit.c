/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits HA's configuration files. The edited text is parsed again, so a change is validated by the same code that will
 * later apply it.
 */
#include "modules/ha-state/rules/edit.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/macro.h"
#include "base/try.h"
#include "wire/config/section-edit.h"

#define EDIT_FLAGS (SECTION_EDIT_SEPARATE | SECTION_EDIT_KEEP_COMMENTS)

const char *const ha_file_nouns[HA_FILE_MAX] = { "resource", "ha group", "ha rule" };

static bool is_section(const HaEdit *edit, const Section *s)
{
        const char *rest = str_skip(edit->id, s->type);

        return edit->file == HA_FILE_RESOURCES ? rest && *rest == ':' && str_eq(rest + 1, s->id)
                                               : str_eq(edit->id, s->id);
}

static const Section *find_section(const HaEdit *edit, const SectionEdit *e)
{
        for (size_t i = 0; i < e->file.n_sections; i++)
                if (is_section(edit, &e->file.sections[i]))
                        return &e->file.sections[i];
        return NULL;
}

static bool needs_encoding(unsigned char c)
{
        return c < ' ' || c > '~' || c == ':' || c == '%';
}

/* Appends a comment, percent-encoded as Proxmox VE does it. */
static void add_encoded(StrBuf *b, const char *text)
{
        for (const unsigned char *c = (const unsigned char *) text; *c; c++)
                if (needs_encoding(*c))
                        strbuf_addf(b, "%%%02X", *c);
                else
                        strbuf_addc(b, (char) *c);
}

static int add_pairs(const HaEdit *edit, StrBuf *b, struct storaged_error *err)
{
        for (const struct storaged_pair *p = edit->pairs; p && p < edit->pairs + edit->n_pairs; p++) {
                bool is_comment = strcmp(p->key, "comment") == 0;

                if (!is_comment && str_has_control(p->value))
                        return error_set_param(
                                err, -EINVAL, p->key,
                                MSG(HAS_CONTROL_CHARACTER_REMOVE, "%s has a control character: remove it"), p->key);
                if (is_comment && !*p->value)
                        continue;
                /* Leave out `disable 0`, because Proxmox VE disables a rule whatever the value is. */
                if (strcmp(p->key, "disable") == 0 && str_eq(p->value, "0"))
                        continue;
                strbuf_addf(b, "\t%s ", p->key);
                if (is_comment)
                        add_encoded(b, p->value);
                else if (str_eq(p->key, "domain") && ha_domain_needs_quotes(p->value))
                        strbuf_addf(b, "/%s/", p->value);
                else
                        strbuf_adds(b, str_eq(p->key, "state") && str_eq(p->value, "enabled") ? "started" : p->value);
                strbuf_addc(b, '\n');
        }
        return 0;
}

static int check_type(const HaEdit *edit, const char *type, struct storaged_error *err)
{
        if (edit->type && !str_eq(edit->type, type))
                return error_set_param(err, -EINVAL, "type", MSG(HAS_TYPE, "%s '%s' has the type %s, not %s"),
                                       ha_file_nouns[edit->file], edit->id, type, edit->type);
        return 0;
}

static bool is_one_line(const char *text)
{
        return text && !str_has_control(text);
}

static int add_section(const HaEdit *edit, SectionEdit *e, struct storaged_error *err)
{
        AUTO(freep) char *copy = xstrdup(edit->id);
        const char *type = edit->type;
        char *name = copy;

        if (edit->file == HA_FILE_RESOURCES)
                type = strsep(&name, ":");
        else if (edit->file == HA_FILE_GROUPS)
                type = ha_type_names[HA_TYPE_GROUP];
        if (!is_one_line(type) || !is_one_line(name))
                return error_set(err, -EINVAL, MSG(NEW_NEEDS_TYPE, "a new %s needs a type, and a name of one line"),
                                 ha_file_nouns[edit->file]);
        TRY(check_type(edit, type, err));
        return add_pairs(edit, section_edit_extend(e, NULL, type, name), err);
}

static int set_section(const HaEdit *edit, SectionEdit *e, const Section *s, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList unset = STRLIST_INIT;

        if (strlist_split(&unset, edit->unset ?: "", ",; ") < 0)
                return -ENOMEM;
        for (size_t i = 0; i < unset.n; i++)
                section_edit_unset(e, s, unset.items[i]);
        for (size_t i = 0; i < edit->n_pairs; i++) {
                if (strlist_has(&unset, edit->pairs[i].key))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_SET_DELETED_ONCE, "'%s' can't be set and deleted at once"),
                                               edit->pairs[i].key);
                section_edit_unset(e, s, edit->pairs[i].key);
        }
        TRY(check_type(edit, s->type, err));
        return add_pairs(edit, section_edit_extend(e, s, NULL, NULL), err);
}

static int edit_file(const HaEdit *edit, const char *text, StrBuf *ret, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        const Section *s;

        TRY(section_edit_begin(&e, text, strlen(text), EDIT_FLAGS));
        s = find_section(edit, &e);
        if (s && edit->kind == HA_EDIT_ADD)
                return error_set(err, -EEXIST, MSG(ID_ALREADY_DEFINED, "%s ID '%s' already defined"),
                                 ha_file_nouns[edit->file], edit->id);
        if (!s && edit->kind != HA_EDIT_ADD)
                return error_set(err, -ENOENT, MSG(NO_SUCH, "no such %s '%s'"), ha_file_nouns[edit->file], edit->id);
        if (edit->kind != HA_EDIT_REMOVE) {
                if (s)
                        TRY(set_section(edit, &e, s, err));
                else
                        TRY(add_section(edit, &e, err));
                return section_edit_finish(&e, ret);
        }
        /* Remove duplicates too, because one of them would take the removed section's place. */
        for (; s < e.file.sections + e.file.n_sections; s++)
                if (is_section(edit, s))
                        section_edit_remove(&e, s);
        return section_edit_finish(&e, ret);
}

static void purge_rule(SectionEdit *e, const Section *s, const HaSection *rule, const char *id)
{
        const char *separator = "\tresources ";
        StrBuf *b;

        if (rule->resources.n <= (rule->type == HA_TYPE_RESOURCE_AFFINITY ? 2u : 1u)) {
                section_edit_remove(e, s);
                return;
        }
        section_edit_unset(e, s, "resources");
        b = section_edit_extend(e, s, NULL, NULL);
        for (size_t i = 0; i < rule->resources.n; i++)
                if (!str_eq(rule->resources.items[i], id)) {
                        strbuf_addf(b, "%s%s", separator, rule->resources.items[i]);
                        separator = ",";
                }
        strbuf_addc(b, '\n');
}

static int purge_rules(const char *id, const char *text, StrBuf *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO(ha_config_deinit) HaConfig config = { 0 };
        bool is_changed = false;
        size_t i = 0;

        TRY(section_edit_begin(&e, text, strlen(text), EDIT_FLAGS));
        TRY(ha_config_parse(&config, HA_FILE_RULES, text, strlen(text)));
        VEC_EACH (rule, &config.files[HA_FILE_RULES]) { /* the rules and the sections are both in file order */
                if (!strlist_has(&rule->resources, id))
                        continue;
                while (e.file.sections[i].line != rule->line)
                        i++;
                purge_rule(&e, &e.file.sections[i], rule, id);
                is_changed = true;
        }
        if (!is_changed)
                strbuf_adds(ret, text);
        return is_changed ? section_edit_finish(&e, ret) : 0;
}

static const char *get_guest_name(const HaSection *s)
{
        return s->domain ?: strchr(s->id, ':') + 1;
}

/* Returns whether two resources refer to the same guest. systemd treats `web` and `web.service` as one unit. */
static bool is_same_guest(const HaSection *a, const HaSection *b)
{
        const char *x = get_guest_name(a), *y = get_guest_name(b), *rest = str_skip(x, y);

        if (!rest)
                rest = str_skip(y, x);
        if (a->type != b->type || !rest)
                return false;
        return !*rest || (a->type == HA_TYPE_UNIT && str_eq(rest, ".service"));
}

static int check_guest_is_new(const HaPolicy *before, const HaSection *added, struct storaged_error *err)
{
        for (int i = 0; i < before->n_resources; i++)
                if (is_same_guest(before->resources[i].section, added))
                        return error_set(err, -EEXIST, MSG(ALREADY_HA_RESOURCE, "'%s' is already the HA resource %s"),
                                         get_guest_name(added), before->resources[i].section->id);
        return 0;
}

static int check_result(const HaEdit *edit, const HaPolicy *before, const StrBuf *texts, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO(ha_config_deinit) HaConfig config = { 0 };
        AUTO(ha_policy_deinit) HaPolicy after = { 0 };
        const Section *s;

        TRY(section_edit_begin(&e, texts[edit->file].data, texts[edit->file].len, 0));
        s = find_section(edit, &e);
        if (!s)
                return error_set(
                        err, -EINVAL,
                        MSG(INVALID_NAME_USE_LETTERS_DIGITS, "invalid name '%s': use letters, digits, '-' and '_'"),
                        edit->id);
        TRY(ha_section_check(edit->file, s, err));
        for (enum ha_file i = 0; i < HA_FILE_MAX; i++)
                TRY(ha_config_parse(&config, i, texts[i].data, texts[i].len));
        if (edit->file == HA_FILE_RESOURCES && edit->kind == HA_EDIT_ADD)
                TRY(check_guest_is_new(before, ha_config_find(&config, edit->file, edit->id), err));
        TRY(ha_policy_init(&after, &config, before->nodes, (size_t) before->n_nodes, err));
        return ha_policy_check_change(before, &after, err);
}

static int check_group_unused(const HaPolicy *policy, const char *group, struct storaged_error *err)
{
        for (int i = 0; i < policy->n_resources; i++)
                if (str_eq(policy->resources[i].section->group, group))
                        return error_set(
                                err, -EBUSY,
                                MSG(HA_GROUP_USED_SERVICE, "ha group '%s' is used by service '%s': change that first"),
                                group, policy->resources[i].section->id);
        return 0;
}

static int edit_files(const HaEdit *edit, char *const texts[HA_FILE_MAX], const HaPolicy *policy,
                      StrBuf ret[HA_FILE_MAX], struct storaged_error *err)
{
        const bool is_removal = edit->kind == HA_EDIT_REMOVE;
        const bool purges_rules = is_removal && edit->file == HA_FILE_RESOURCES && edit->purges;

        if (is_removal && edit->file == HA_FILE_GROUPS)
                TRY(check_group_unused(policy, edit->id, err));
        for (enum ha_file i = 0; i < HA_FILE_MAX; i++) {
                strbuf_adds(&ret[i], "");
                if (i == edit->file)
                        TRY(edit_file(edit, texts[i], &ret[i], err));
                else if (i == HA_FILE_RULES && purges_rules)
                        TRY(purge_rules(edit->id, texts[i], &ret[i]));
                else
                        strbuf_adds(&ret[i], texts[i]);
                TRY(strbuf_error(&ret[i]));
        }
        return is_removal ? 0 : check_result(edit, policy, ret, err);
}

int ha_edit_apply(const HaEdit *edit, char *const texts[HA_FILE_MAX], const HaPolicy *policy, StrBuf ret[HA_FILE_MAX],
                  struct storaged_error *err)
{
        char digest[DIGEST_SHA1_HEX];
        int r;

        digest_sha1_hex(texts[edit->file], strlen(texts[edit->file]), digest);
        if (edit->digest && !str_eq(edit->digest, digest))
                return error_set_param(
                        err, -EINVAL, "digest",
                        PUBLIC_MSG(CONFIG_CHANGED,
                                   "detected modified configuration - file changed by other user? Try again."));
        r = edit_files(edit, texts, policy, ret, err);
        return r == -ENOMEM ? error_oom(err) : r;
}
