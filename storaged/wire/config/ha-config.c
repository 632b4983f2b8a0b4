/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One table of keys serves both the files and the commands that change them. In a file, an invalid line is ignored; its
 * whole section is ignored if the section is meaningless or unsafe without that line. In a command, an invalid value is
 * an error.
 */
#include "wire/config/ha-config.h"

#include <stdarg.h>

#include "base/alloc.h"
#include "base/digest.h"
#include "base/macro.h"
#include "base/parse.h"
#include "base/try.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LETTERS_AND_DIGITS LETTERS "0123456789"
#define SEPARATORS ",; \t"
#define ID_MAX 128u
#define SHOWN_SIZE 64
#define STEM_MAX 48u /* how much of a guest's name a derived id keeps */

#define BIT(type) (1u << (type))
#define RESOURCES (BIT(HA_TYPE_VM) | BIT(HA_TYPE_UNIT))
#define RULES (BIT(HA_TYPE_NODE_AFFINITY) | BIT(HA_TYPE_RESOURCE_AFFINITY))
#define WITH_NODES (BIT(HA_TYPE_GROUP) | BIT(HA_TYPE_NODE_AFFINITY))

#define USE_NAME MSG(USE_LETTERS_DIGITS_BEGIN, "use letters, digits, '-' and '_', and begin with a letter")
#define USE_RESOURCE MSG(USE_VM_ID_UNIT_NAME_LETTERS, "use vm:ID or unit:NAME, with letters, digits and - _ . + @ :")

const char *const ha_file_names[HA_FILE_MAX] = { "ha/resources.cfg", "ha/groups.cfg", "ha/rules.cfg" };
const char *const ha_type_names[HA_TYPE_MAX] = { "vm", "unit", "group", "node-affinity", "resource-affinity" };
const char *const ha_request_names[HA_REQUEST_MAX] = { "started", "stopped", "disabled", "ignored" };

static const struct {
        unsigned types;
        const char *advice;
} files[HA_FILE_MAX] = {
        [HA_FILE_RESOURCES] = { RESOURCES, MSG(USE_VM_LIBVIRT_GUEST_UNIT_SYSTEMD,
                                               "use vm for a libvirt guest, or unit for a systemd unit") },
        [HA_FILE_GROUPS] = { BIT(HA_TYPE_GROUP), MSG(USE_GROUP, "use group") },
        [HA_FILE_RULES] = { RULES, MSG(USE_NODE_AFFINITY_RESOURCE, "use node-affinity or resource-affinity") },
};

static int find_name(const char *const *names, size_t n, const char *name)
{
        for (size_t i = 0; i < n; i++)
                if (str_eq(names[i], name))
                        return (int) i;
        return -EINVAL;
}

static bool is_made_of(const char *s, const char *first, const char *rest)
{
        return *s && strchr(first, *s) && s[strspn(s, rest)] == '\0' && strlen(s) <= ID_MAX;
}

static bool is_name(const char *s)
{
        return is_made_of(s, LETTERS, LETTERS_AND_DIGITS "-_");
}

/*
 * Validates a resource's name. The name becomes a file name and an argument of systemctl, so it has no slash and does
 * not begin with '.' or '-'.
 */
static bool is_resource_name(const char *s)
{
        return is_made_of(s, LETTERS_AND_DIGITS "_", LETTERS_AND_DIGITS "-_.+@:");
}

int ha_resource_id_parse(const char *text, char **ret, struct storaged_error *err)
{
        const char *name = str_skip(text, "vm:");
        char shown[SHOWN_SIZE];
        uint32_t vmid;

        if (!name)
                name = str_skip(text, "unit:");
        if (parse_vmid(text, strlen(text), &vmid) == 0) {
                *ret = xasprintf("vm:%s", text);
                return 0;
        }
        if (!name || !is_resource_name(name))
                return error_set_param(err, -EINVAL, "sid",
                                       MSG(INVALID_RESOURCE, "invalid resource '%s': " USE_RESOURCE),
                                       str_show(text, strlen(text), shown, sizeof(shown)));
        *ret = xasprintf("%s", text);
        return 0;
}

static bool is_domain_name(const char *s)
{
        return *s && !strchr(s, '/') && !str_has_control(s);
}

/*
 * Derives an id from a guest's name. Each run of characters that an id can't have becomes one '_'. The digest tells
 * names apart that differ only in such characters.
 */
static char *derive_id(const char *name)
{
        AUTO(strbuf_deinit) StrBuf stem = STRBUF_INIT;
        char digest[DIGEST_SHA1_HEX];

        for (const char *c = name; *c && stem.len < STEM_MAX; c++) {
                if (strchr(stem.len > 0 ? LETTERS_AND_DIGITS "-." : LETTERS_AND_DIGITS, *c))
                        strbuf_addc(&stem, *c);
                else if (stem.len == 0 || stem.data[stem.len - 1] != '_')
                        strbuf_addc(&stem, '_');
        }
        alloc_check(strbuf_error(&stem) >= 0);
        digest_sha1_hex(name, strlen(name), digest);
        return xasprintf("vm:%s-%.6s", stem.data, digest);
}

int ha_resource_id_resolve(const char *text, char **ret, const char **ret_domain, struct storaged_error *err)
{
        const bool has_type = str_skip(text, "vm:") || str_skip(text, "unit:") || str_skip(text, "ct:");
        const char *name = has_type ? str_skip(text, "vm:") : text;
        const bool is_derived = name && !is_resource_name(name) && is_domain_name(name);
        AUTO(freep) char *typed = xasprintf("%s%s", has_type ? "" : "vm:", text);

        if (ret_domain)
                *ret_domain = is_derived ? name : NULL;
        if (!is_derived)
                return ha_resource_id_parse(typed, ret, err);
        *ret = derive_id(name);
        return 0;
}

int ha_shutdown_policy_parse(const char *text, enum ha_shutdown_policy *ret)
{
        static const char *const names[HA_POLICY_MAX] = { "conditional", "freeze", "failover", "migrate" };
        int policy = HA_POLICY_CONDITIONAL;

        for (const char *s = text; s && *s; s += strcspn(s, ","), s += strspn(s, ", \t")) {
                const char *value = str_skip(s, "shutdown_policy=");
                char word[16];

                if (!memchr(s, '=', strcspn(s, ",")))
                        return -EINVAL;
                if (!value)
                        continue;
                (void) snprintf(word, sizeof(word), "%.*s", (int) strcspn(value, ", \t"), value);
                policy = find_name(names, HA_POLICY_MAX, word);
                if (policy < 0)
                        return policy;
        }
        *ret = (enum ha_shutdown_policy) policy;
        return 0;
}

/* --- parsing the value of each key. Each parser returns 0, -EINVAL or -ENOMEM. */

static int read_state(HaSection *s, const char *value)
{
        int found = find_name(ha_request_names, HA_REQUEST_MAX, str_eq(value, "enabled") ? "started" : value);

        if (found < 0)
                return found;
        s->request = (enum ha_request) found;
        return 0;
}

static int read_number(const char *value, unsigned max, unsigned *ret)
{
        uint64_t number;

        if (parse_u64(value, &number) < 0 || number > max)
                return -EINVAL;
        *ret = (unsigned) number;
        return 0;
}

static int read_max_restart(HaSection *s, const char *value)
{
        return read_number(value, HA_TRIES_MAX, &s->max_restart);
}

static int read_max_relocate(HaSection *s, const char *value)
{
        return read_number(value, HA_TRIES_MAX, &s->max_relocate);
}

/* A key without a value is true. */
static int read_flag(const char *value, bool *ret)
{
        return parse_bool(*value ? value : "1", ret) < 0 ? -EINVAL : 0;
}

static int read_failback(HaSection *s, const char *value)
{
        return read_flag(value, &s->has_failback);
}

static int read_nofailback(HaSection *s, const char *value)
{
        bool is_set = false;
        int r = read_flag(value, &is_set);

        s->has_failback = !is_set;
        return r;
}

static int read_strict(HaSection *s, const char *value)
{
        return read_flag(value, &s->is_strict);
}

static int read_disable(HaSection *s, const char *value)
{
        return read_flag(value, &s->is_disabled);
}

static int read_unused_flag(HaSection *s, const char *value)
{
        bool unused;

        (void) s;
        return read_flag(value, &unused);
}

static int read_group(HaSection *s, const char *value)
{
        if (is_name(value)) {
                str_assign(&s->group, value);
                return 0;
        }
        return -EINVAL;
}

static int read_domain(HaSection *s, const char *value)
{
        const size_t len = strlen(value);
        const bool is_quoted = len > 2 && value[0] == '/' && value[len - 1] == '/';
        AUTO(freep) char *name = is_quoted ? xstrndup(value + 1, len - 2) : xstrdup(value);

        if (is_domain_name(name)) {
                str_assign(&s->domain, name);
                return 0;
        }
        return -EINVAL;
}

static int read_affinity(HaSection *s, const char *value)
{
        s->is_negative = str_eq(value, "negative");
        return s->is_negative || str_eq(value, "positive") ? 0 : -EINVAL;
}

static bool is_utf8(const char *s, size_t len)
{
        for (size_t n; len > 0; s += n, len -= n)
                if (!*s || (n = str_utf8_sequence(s, len)) == 0)
                        return false;
        return true;
}

/*
 * Decodes a comment, in which Proxmox VE writes ':', '%' and non-ASCII bytes as %XX. A text that does not decode to
 * UTF-8 is taken literally.
 */
static int read_comment(HaSection *s, const char *value)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        for (const char *c = value; *c; c++) {
                char digits[3] = "";

                if (*c == '%')
                        (void) snprintf(digits, sizeof(digits), "%.2s", c + 1);
                if (strspn(digits, "0123456789abcdefABCDEF") == 2) {
                        strbuf_addc(&b, (char) strtoul(digits, NULL, 16));
                        c += 2;
                } else {
                        strbuf_addc(&b, *c);
                }
        }
        TRY(strbuf_error(&b));
        str_assign(&s->comment, is_utf8(b.data, b.len) ? b.data : value);
        return 0;
}

static int read_volumes(HaSection *s, const char *value)
{
        TRY(strlist_split(&s->volumes, value, SEPARATORS));
        for (size_t i = 0; i < s->volumes.n; i++) {
                const char *volume = s->volumes.items[i], *colon = strchr(volume, ':');
                bool has_both_parts = colon && colon != volume && colon[1];

                if (!has_both_parts || str_has_control(volume))
                        return -EINVAL;
        }
        return 0;
}

static bool has_duplicate(StrList *l)
{
        strlist_sort(l);
        for (size_t i = 1; i < l->n; i++)
                if (str_eq(l->items[i - 1], l->items[i]))
                        return true;
        return false;
}

static int read_nodes(HaSection *s, const char *value)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        if (strlist_split(&words, value, SEPARATORS) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < words.n; i++) {
                char *priority = words.items[i];
                const char *name = strsep(&priority, ":");
                HaRankedNode node = { 0 };

                if (!is_made_of(name, LETTERS_AND_DIGITS, LETTERS_AND_DIGITS "-_.") ||
                    (priority && read_number(priority, HA_PRIORITY_MAX, &node.priority) < 0))
                        return -EINVAL;
                if (VEC_PUSH(&s->nodes, node) < 0)
                        return -ENOMEM;
                str_assign(&s->nodes.items[s->nodes.n - 1].name, name);
        }
        return words.n == 0 || has_duplicate(&words) ? -EINVAL : 0;
}

static int read_resources(HaSection *s, const char *value)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        TRY(strlist_split(&words, value, SEPARATORS));
        for (size_t i = 0; i < words.n; i++) {
                AUTO(freep) char *id = NULL;
                const char *container = str_skip(words.items[i], "ct:");

                /*
                 * Accept a Proxmox VE container as an unknown resource, so that the rule still applies to its other
                 * resources.
                 */
                if (container && is_resource_name(container)) {
                        strlist_append(&s->resources, words.items[i]);
                } else {
                        TRY(ha_resource_id_parse(words.items[i], &id, NULL));
                        strlist_append(&s->resources, id);
                }
        }
        return words.n == 0 || has_duplicate(&s->resources) ? -EINVAL : 0;
}

/* --- parsing and validating one section */

/*
 * What is ignored because of a mistake in an HA configuration file. HA does not manage a resource that has any mistake,
 * because a misspelt `stopped` would start the guest, and a misspelt volume would not be fenced.
 */
enum loss {
        LOSES_LINE,
        LOSES_CONTROL, /* the resource is left alone, as with `state ignored` */
        LOSES_SECTION,
        STAYS_STRICT,
};

typedef struct Key {
        const char *name;
        /* The section types that allow the key, and those that require it, as sets of enum ha_type. */
        unsigned types, required;
        int (*read)(HaSection *s, const char *value);
        const char *advice;
        enum loss loss; /* the consequence of an invalid value */
} Key;

static const Key keys[] = {
        { "comment", RESOURCES | RULES | BIT(HA_TYPE_GROUP), 0, read_comment, MSG(USE_PLAIN_TEXT, "use plain text") },
        { "state", RESOURCES, 0, read_state,
          MSG(USE_STARTED_STOPPED_DISABLED, "use started, stopped, disabled or ignored") },
        { "group", RESOURCES, 0, read_group, USE_NAME },
        { "failback", RESOURCES, 0, read_failback, "use 0 or 1" },
        { "max_restart", RESOURCES, 0, read_max_restart, MSG(USE_NUMBER, "use a number from 0 to 1000") },
        { "max_relocate", RESOURCES, 0, read_max_relocate, MSG(USE_NUMBER, "use a number from 0 to 1000") },
        { "auto-rebalance", RESOURCES, 0, read_unused_flag, "use 0 or 1" }, /* for Proxmox VE's load balancer */
        { "domain", BIT(HA_TYPE_VM), 0, read_domain, MSG(USE_NAME_LIBVIRT_DOMAIN, "use the name of a libvirt domain") },
        { "volumes", BIT(HA_TYPE_UNIT), 0, read_volumes, MSG(USE_LIST_STORAGE_NAME, "use a list of STORAGE:NAME") },
        { "nodes", WITH_NODES, WITH_NODES, read_nodes,
          MSG(USE_LIST_LIKE_N1_N2, "use a list like n1:2,n2, with each node once and priorities up to 1000"),
          LOSES_SECTION },
        { "restricted", BIT(HA_TYPE_GROUP), 0, read_strict, "use 0 or 1", STAYS_STRICT },
        { "nofailback", BIT(HA_TYPE_GROUP), 0, read_nofailback, "use 0 or 1" },
        { "resources", RULES, RULES, read_resources,
          MSG(USE_LIST_LIKE_VM_UNIT_WEB, "use a list like vm:100,unit:web, with each resource once"), LOSES_SECTION },
        { "strict", BIT(HA_TYPE_NODE_AFFINITY), 0, read_strict, "use 0 or 1", STAYS_STRICT },
        { "affinity", RULES, BIT(HA_TYPE_RESOURCE_AFFINITY), read_affinity,
          MSG(USE_POSITIVE_NEGATIVE, "use positive or negative"), LOSES_SECTION },
        { "disable", RULES, 0, read_disable, "use 0 or 1" },
};

typedef struct Reader {
        IgnoredLines *ignored; /* collects the mistakes; if NULL, the first mistake is an error */
        struct storaged_error *err;
        const Section *from;
        HaSection to;
        unsigned lines[ELEMENTSOF(keys)]; /* where each key was found */
        bool is_ignored, is_left_alone;
} Reader;

static void section_deinit(HaSection *s)
{
        VEC_EACH (node, &s->nodes)
                free(node->name);
        VEC_DEINIT(&s->nodes);
        strlist_deinit(&s->resources);
        strlist_deinit(&s->volumes);
        free(s->id);
        free(s->comment);
        free(s->group);
        free(s->domain);
}

__attribute__((format(printf, 5, 6))) static int complain(Reader *p, unsigned line, const char *key, enum loss loss,
                                                          const char *format, ...)
{
        static const char *const losses[] = {
                [LOSES_LINE] = MSG(LINE_IGNORED, "this line is ignored"),
                [LOSES_CONTROL] = MSG(RESOURCE_IGNORED, "the resource is ignored"),
                [LOSES_SECTION] = MSG(SECTION_IGNORED, "the section is ignored"),
                [STAYS_STRICT] = MSG(IT_COUNTS_AS, "it counts as 1"),
        };
        char type[SHOWN_SIZE], id[SHOWN_SIZE], text[256];
        va_list ap;

        va_start(ap, format);
        (void) vsnprintf(text, sizeof(text), format, ap);
        va_end(ap);
        (void) str_show(p->from->type, strlen(p->from->type), type, sizeof(type));
        (void) str_show(p->from->id, strlen(p->from->id), id, sizeof(id));
        if (!p->ignored)
                return error_set_param(p->err, -EINVAL, key, "%s '%s': %s", type, id, text);
        if (loss == LOSES_LINE && BIT(p->to.type) & RESOURCES)
                loss = LOSES_CONTROL;
        p->is_ignored |= loss == LOSES_SECTION;
        p->is_left_alone |= loss == LOSES_CONTROL;
        return ignored_add(p->ignored, line, "%s '%s': %s; %s", type, id, text, losses[loss]);
}

static int read_pair(Reader *p, const SectionPair *pair)
{
        char shown[SHOWN_SIZE];
        size_t i = 0;
        int r;

        while (i < ELEMENTSOF(keys) && !(str_eq(keys[i].name, pair->key) && keys[i].types & BIT(p->to.type)))
                i++;
        if (i == ELEMENTSOF(keys))
                return complain(p, pair->line, pair->key, LOSES_LINE, MSG(UNKNOWN_KEY, "unknown key '%s'"),
                                str_show(pair->key, strlen(pair->key), shown, sizeof(shown)));
        if (p->lines[i] > 0)
                return complain(p, pair->line, pair->key, LOSES_LINE, MSG(SET_TWICE, "'%s' is set twice"), pair->key);
        p->lines[i] = pair->line ?: 1;
        r = strcspn(pair->value, "\r\n") == pair->value_len ? keys[i].read(&p->to, pair->value) : -EINVAL;
        if (r != -EINVAL)
                return r;
        p->to.is_strict |= keys[i].loss == STAYS_STRICT;
        return complain(p, pair->line, pair->key, keys[i].loss, MSG(INVALID_THING, "invalid %s '%s': %s"), pair->key,
                        str_show(pair->value, pair->value_len, shown, sizeof(shown)), keys[i].advice);
}

static int check_whole(Reader *p)
{
        const HaSection *s = &p->to;

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (keys[i].required & BIT(s->type) && p->lines[i] == 0)
                        return complain(p, s->line, keys[i].name, LOSES_SECTION,
                                        MSG(MISSING_WITH_REASON, "'%s' is missing: %s"), keys[i].name, keys[i].advice);
        if (s->type == HA_TYPE_RESOURCE_AFFINITY && s->resources.n < 2)
                return complain(p, s->line, "resources", LOSES_SECTION,
                                MSG(HAS_ONE_RESOURCE, "it has one resource: name at least two"));
        VEC_EACH (node, &s->nodes)
                if (s->is_negative && node->priority > 0)
                        return complain(
                                p, s->line, "nodes", LOSES_SECTION,
                                MSG(NODES_AVOID_NO_PRIORITIES, "nodes to avoid have no priorities: remove them"));
        return 0;
}

static int read_section(Reader *p, enum ha_file file)
{
        const Section *s = p->from;
        int type = find_name(ha_type_names, HA_TYPE_MAX, s->type), r;
        bool is_resource = file == HA_FILE_RESOURCES;

        if (type < 0 || !(files[file].types & BIT(type)))
                return complain(p, s->line, "type", LOSES_SECTION, MSG(UNSUPPORTED_TYPE, "unsupported type: %s"),
                                files[file].advice);
        if (!(is_resource ? is_resource_name(s->id) : is_name(s->id)))
                return complain(p, s->line, NULL, LOSES_SECTION, MSG(INVALID_ID, "invalid id: %s"),
                                is_resource ? USE_RESOURCE : USE_NAME);
        p->to = (HaSection) {
                .type = (enum ha_type) type, .line = s->line, .max_restart = 1, .max_relocate = 1, .has_failback = true
        };
        if (is_resource) {
                p->to.id = xasprintf("%s:%s", s->type, s->id);
                r = 0;
        } else {
                str_assign(&p->to.id, s->id);
                r = 0;
        }
        for (size_t i = 0; r >= 0 && i < s->n_pairs; i++)
                r = read_pair(p, &s->pairs[i]);
        p->to.is_mistyped = p->is_left_alone;
        if (p->is_left_alone)
                p->to.request = HA_REQUEST_IGNORED;
        return r < 0 || p->is_ignored ? r : check_whole(p);
}

int ha_section_check(enum ha_file file, const Section *s, struct storaged_error *err)
{
        Reader p = { .err = err, .from = s };
        int r = read_section(&p, file);

        section_deinit(&p.to);
        return r == -ENOMEM ? error_oom(err) : r;
}

/* --- parsing a whole file, and looking up its sections */

static int compare_lines(const void *a, const void *b)
{
        const HaSection *x = a, *y = b;

        return (x->line > y->line) - (x->line < y->line);
}

static int compare_ids(const void *a, const void *b)
{
        int order = strcmp(((const HaSection *) a)->id, ((const HaSection *) b)->id);

        return order != 0 ? order : compare_lines(a, b);
}

/* Sorts the sections by id, and keeps the first section of each id. */
static int drop_duplicates(HaSections *list, IgnoredLines *ignored)
{
        size_t n = 1;
        int r = 0;

        qsort(list->items, list->n, sizeof(*list->items), compare_ids);
        for (size_t i = 1; i < list->n; i++) {
                HaSection *s = &list->items[i];

                if (!str_eq(s->id, list->items[n - 1].id)) {
                        list->items[n++] = *s;
                        continue;
                }
                if (r == 0)
                        r = ignored_add(
                                ignored, s->line,
                                MSG(ALREADY_DEFINED_LINE, "'%s' is already defined in line %u; the section is ignored"),
                                s->id, list->items[n - 1].line);
                section_deinit(s);
        }
        list->n = n;
        return r;
}

static bool begins_with_key(const char *text)
{
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (keys[i].types & RESOURCES && strncasecmp(text, keys[i].name, strlen(keys[i].name)) == 0)
                        return true;
        return false;
}

/* Whether a line that was meant for the resource has lost its indent, or comes after an empty line. */
static bool has_stray_line(const TextFile *text, const Section *s)
{
        bool has_ended = false;

        for (size_t i = s->line; i < text->n_lines; i++) {
                char line[SHOWN_SIZE];
                const char *word;

                (void) snprintf(line, sizeof(line), "%.*s", (int) text->lines[i].len, text->lines[i].s);
                word = line + strspn(line, " \t\r");
                has_ended |= text->lines[i].len == 0;
                if (!*word || *word == '#')
                        continue;
                if (has_ended || word == line)
                        return begins_with_key(word) || (!has_ended && !strchr(word, ':'));
        }
        return false;
}

void ha_config_rename_containers(char *text)
{
        for (char *s = text; (s = strstr(s, "ct:")); s++)
                if (s == text || strchr("\n\t ,;", s[-1]))
                        s[0] = 'v', s[1] = 'm';
}

int ha_config_parse(HaConfig *c, enum ha_file file, const char *text, size_t len)
{
        AUTO(textfile_deinit) TextFile lines = TEXTFILE_INIT;
        AUTO(section_file_deinit) SectionFile parsed = SECTION_FILE_INIT;
        HaSections *list = &c->files[file];
        int r = 0;

        TRY(textfile_read(text, len, 0, &lines));
        TRY(section_file_parse(&lines, &parsed));
        if (lines.nul_line > 0)
                TRY(ignored_add(&c->ignored[file], lines.nul_line, TEXTFILE_NUL_MESSAGE, lines.nul_line));
        for (size_t i = 0; i < parsed.n_warnings; i++)
                TRY(ignored_add(&c->ignored[file], parsed.warnings[i].line, "%s", parsed.warnings[i].text));
        for (size_t i = 0; r >= 0 && i < parsed.n_sections; i++) {
                Reader p = { .ignored = &c->ignored[file], .from = &parsed.sections[i] };

                p.is_left_alone = file == HA_FILE_RESOURCES && has_stray_line(&lines, p.from);
                r = read_section(&p, file);
                if (r >= 0 && !p.is_ignored)
                        r = VEC_PUSH(list, p.to);
                if (r < 0 || p.is_ignored)
                        section_deinit(&p.to);
        }
        if (r < 0 || list->n == 0)
                return r;
        r = drop_duplicates(list, &c->ignored[file]);
        if (file == HA_FILE_RULES)
                qsort(list->items, list->n, sizeof(*list->items), compare_lines);
        return r;
}

static int compare_with_id(const void *id, const void *section)
{
        return strcmp(id, ((const HaSection *) section)->id);
}

const HaSection *ha_config_find(const HaConfig *c, enum ha_file file, const char *id)
{
        const HaSections *list = &c->files[file];

        if (file != HA_FILE_RULES && list->n > 0)
                return bsearch(id, list->items, list->n, sizeof(*list->items), compare_with_id);
        VEC_EACH (s, list)
                if (str_eq(s->id, id))
                        return s;
        return NULL;
}

void ha_config_deinit(HaConfig *c)
{
        for (size_t i = 0; i < HA_FILE_MAX; i++) {
                VEC_EACH (s, &c->files[i])
                        section_deinit(s);
                VEC_DEINIT(&c->files[i]);
                ignored_deinit(&c->ignored[i]);
        }
}
