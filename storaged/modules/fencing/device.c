/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validates and edits the configuration of fence devices. Fence agents run as root, have options that name programs and
 * files, and paste other options into command lines unquoted. So agents get only known properties, and all values
 * except secrets must be single words that can't look like an option.
 */
#include "modules/fencing/device.h"

#include <errno.h>

#include "base/macro.h"
#include "base/try.h"
#include "wire/config/section-edit.h"
#include "wire/json-literal.h"

#define SECTION_TYPE "device"
#define VALUE_MAX 255
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define WORD LOWER DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._-:/,@"

enum value_kind { VALUE_AGENT, VALUE_WORD, VALUE_NUMBER, VALUE_FLAG, VALUE_SECRET, VALUE_COMMENT };

typedef struct Property {
        const char *name;
        enum value_kind kind;
        bool is_harmless; /* the property affects neither where the secrets go, nor how they are protected */
} Property;

/* The properties of a device. An agent gets these names with underscores instead of dashes. */
static const Property properties[] = {
        { "agent", VALUE_AGENT },
        { "ip", VALUE_WORD },
        { "ipport", VALUE_NUMBER },
        { "username", VALUE_WORD },
        { "password", VALUE_SECRET, .is_harmless = true },
        { "plug", VALUE_WORD, .is_harmless = true },
        { "lanplus", VALUE_FLAG },
        { "cipher", VALUE_NUMBER },
        { "privlvl", VALUE_WORD },
        { "auth", VALUE_WORD },
        { "ssh", VALUE_FLAG },
        { "ssl", VALUE_FLAG },
        { "ssl-insecure", VALUE_FLAG },
        { "systems-uri", VALUE_WORD },
        { "snmp-version", VALUE_WORD },
        { "community", VALUE_SECRET, .is_harmless = true },
        { "login-timeout", VALUE_NUMBER, .is_harmless = true },
        { "power-timeout", VALUE_NUMBER, .is_harmless = true },
        { "power-wait", VALUE_NUMBER, .is_harmless = true },
        { "comment", VALUE_COMMENT, .is_harmless = true },
};

/* Agents that only cut a link, or only watch. When they report `off`, the node may still run. */
static const char *const powerless_agents[] = { "ack_manual", "brocade", "cisco_mds", "compute",
                                                "crosslink",  "dummy",   "evacuate",  "heuristics_ping",
                                                "ifmib",      "kdump",   "mpath",     "sanbox2",
                                                "sbd",        "scsi" };

static const Property *find_property(const char *name)
{
        for (const Property *p = properties; p < properties + ELEMENTSOF(properties); p++)
                if (str_eq(p->name, name))
                        return p;
        return NULL;
}

static bool has_only(const char *text, const char *allowed)
{
        return text && *text && !text[strspn(text, allowed)];
}

static bool is_line(const char *text, bool is_ascii)
{
        for (const unsigned char *c = (const unsigned char *) text; *c; c++) {
                bool is_control = *c < ' ' || *c == 0x7f;

                if (is_control || (is_ascii && *c > 0x7f))
                        return false;
        }
        return *text && *text != ' ' && !str_ends_with(text, " ");
}

static const char *judge_agent(const char *value)
{
        const char *name = str_skip(value, "fence_");

        if (!has_only(name, LOWER DIGITS "_"))
                return MSG(NAME_FENCE_AGENT, "the name of a fence agent, such as fence_ipmilan");
        for (size_t i = 0; i < ELEMENTSOF(powerless_agents); i++)
                if (str_eq(name, powerless_agents[i]))
                        return MSG(AGENT_SWITCHES_POWER_OFF, "an agent that switches the power off");
        return NULL;
}

/* Returns NULL if the value is valid, or else a description of what to use. */
static const char *judge_value(enum value_kind kind, const char *value)
{
        if (strlen(value) > VALUE_MAX)
                return MSG(MOST_BYTES, "at most 255 bytes");
        switch (kind) {
        case VALUE_AGENT:
                return judge_agent(value);
        case VALUE_WORD:
                return has_only(value, WORD) && *value != '-'
                               ? NULL
                               : MSG(LETTERS_DIGITS_WITHOUT_FIRST, "letters, digits and ._-:/,@, without - first");
        case VALUE_NUMBER:
                return has_only(value, DIGITS) && strlen(value) <= 5
                               ? NULL
                               : MSG(NUMBER_UP_FIVE_DIGITS, "a number of up to five digits");
        case VALUE_FLAG:
                return str_eq(value, "0") || str_eq(value, "1") ? NULL : "0 or 1";
        case VALUE_SECRET:
                return is_line(value, true)
                               ? NULL
                               : MSG(PRINTABLE_ASCII_WITHOUT_BLANKS, "printable ASCII, without blanks at its ends");
        case VALUE_COMMENT:
                break;
        }
        return is_line(value, false) ? NULL : MSG(ONE_LINE_WITHOUT_BLANKS_ENDS, "one line, without blanks at its ends");
}

/*
 * Validates one property of a fence device. The error message omits an unknown key, because a mistyped line may contain
 * a password.
 */
static int check_pair(const char *key, const char *value, struct storaged_error *err)
{
        const Property *p = find_property(key);
        const char *remedy = p ? judge_value(p->kind, value) : NULL;
        char shown[80];

        if (!p)
                return error_set(
                        err, -EINVAL,
                        MSG(DEVICE_HAS_UNKNOWN_PROPERTY,
                            "the device has an unknown property: `pvesm help fence-device add` lists the known ones"));
        if (remedy && p->kind == VALUE_SECRET)
                return error_set_param(err, -EINVAL, key, MSG(INVALID_USE, "invalid %s: use %s"), key, remedy);
        if (remedy)
                return error_set_param(err, -EINVAL, key, MSG(INVALID_THING_USE, "invalid %s '%s': use %s"), key,
                                       str_show(value, strlen(value), shown, sizeof(shown)), remedy);
        return 0;
}

int device_check(json_object *device, struct storaged_error *err)
{
        json_object_object_foreach (device, key, value)
                TRY(check_pair(key, json_object_get_string(value), err));
        if (!json_get(device, "agent"))
                return error_set_param(
                        err, -EINVAL, "agent",
                        MSG(DEVICE_HAS_NO_AGENT, "the device has no agent: name one, such as fence_ipmilan"));
        return 0;
}

/* --- parsing and editing fence-devices.cfg */

static void add_section(json_object *devices, const Section *s)
{
        AUTO_JSON *device = json_empty_object();

        for (const SectionPair *p = s->pairs; p < s->pairs + s->n_pairs; p++)
                JSON_SET(device, J_STRING(p->key, p->value_len == strlen(p->value) ? p->value : ""));
        JSON_SET(devices, J_VALUE(s->id, TAKE(device)));
}

int devices_list_ignored(const char *text, size_t len, IgnoredLines *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO_JSON *nodes = json_empty_object();

        TRY(section_edit_begin(&e, text, len, 0));
        if (e.text.nul_line > 0)
                TRY(ignored_add(ret, e.text.nul_line, TEXTFILE_NUL_MESSAGE, e.text.nul_line));
        /* The parser's own warnings are not shown, since they quote the line, which may hold a password. */
        for (const SectionWarning *w = e.file.warnings; w < e.file.warnings + e.file.n_warnings; w++)
                if (!w->is_harmless)
                        TRY(ignored_add(ret, w->line,
                                        MSG(FENCE_DEVICE_LINE_IGNORED, "this line is ignored: write '%s: NODE', and "
                                                                       "indent its properties directly below it"),
                                        SECTION_TYPE));
        for (const Section *s = e.file.sections; s < e.file.sections + e.file.n_sections; s++) {
                AUTO_JSON *keys = json_empty_object();

                if (!str_eq(s->type, SECTION_TYPE) || json_get(nodes, s->id)) {
                        TRY(ignored_add(ret, s->line,
                                        MSG(FENCE_DEVICE_SECTION_IGNORED,
                                            "this section is ignored: each node has one section of the type '%s'"),
                                        SECTION_TYPE));
                        continue;
                }
                JSON_SET(nodes, J_BOOL01(s->id, true));
                for (const SectionPair *p = s->pairs; p < s->pairs + s->n_pairs; p++) {
                        if (json_get(keys, p->key))
                                TRY(ignored_add(
                                        ret, (unsigned) json_get_uint(keys, p->key, 0),
                                        MSG(FENCE_DEVICE_LINE_REPLACED, "this line is ignored: line %u replaces it"),
                                        p->line));
                        JSON_SET(keys, J_UINT(p->key, p->line));
                }
        }
        return 0;
}

int devices_parse(const char *text, size_t len, json_object **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO_JSON *devices = json_empty_object();

        TRY(section_edit_begin(&e, text, len, 0));
        for (size_t i = 0; i < e.file.n_sections; i++) {
                const Section *s = &e.file.sections[i];

                if (str_eq(s->type, SECTION_TYPE) && !json_get(devices, s->id))
                        add_section(devices, s);
        }
        *ret = TAKE(devices);
        return 0;
}

static int check_edit(const DeviceEdit *edit, const Section *s, struct storaged_error *err)
{
        if (edit->op == DEVICE_ADD && s)
                return error_set_param(
                        err, -EEXIST, "member",
                        MSG(NODE_ALREADY_FENCE_DEVICE,
                            "node '%s' already has a fence device: change it with `pvesm fence-device set`"),
                        edit->node);
        if (edit->op != DEVICE_ADD && !s)
                return error_set_param(err, -ENOENT, "member",
                                       PUBLIC_MSG(NO_FENCE_DEVICE, "node '%s' has no fence device", node), edit->node);
        json_object_object_foreach (edit->pairs, key, value)
                if (value)
                        TRY(check_pair(key, json_object_get_string(value), err));
        return 0;
}

static bool is_equal(json_object *a, json_object *b, const char *key)
{
        return str_eq(json_get_string(a, key) ?: "", json_get_string(b, key) ?: "");
}

/*
 * Refuses to change a security-relevant property unless the device's secrets are given again or deleted. Otherwise a
 * user who may change a device could send its stored secrets to another host.
 */
static int check_secrets(const DeviceEdit *edit, json_object *before, json_object *device, struct storaged_error *err)
{
        const char *changed = NULL, *kept = NULL;

        for (const Property *p = properties; p < properties + ELEMENTSOF(properties); p++) {
                if (!p->is_harmless && !is_equal(before, device, p->name))
                        changed = p->name;
                if (p->kind == VALUE_SECRET && json_get(device, p->name) && !json_get(edit->pairs, p->name))
                        kept = p->name;
        }
        if (changed && kept)
                return error_set_param(err, -EINVAL, kept,
                                       MSG(CHANGE_GIVE_AGAIN_DELETE, "to change '%s', give the %s again, or delete it"),
                                       changed, kept);
        return 0;
}

static bool is_same_device(json_object *a, json_object *b)
{
        return is_equal(a, b, "ip") && is_equal(a, b, "ipport") && is_equal(a, b, "plug") &&
               is_equal(a, b, "systems-uri") && (json_get(b, "ip") || is_equal(a, b, "agent"));
}

/*
 * Refuses to configure the same fence device for two nodes. Otherwise switching one node off would be taken as evidence
 * that the other is off.
 */
static int check_unique(json_object *devices, json_object *device, struct storaged_error *err)
{
        json_object_object_foreach (devices, node, other)
                if (other != device && is_same_device(other, device))
                        return error_set(err, -EEXIST,
                                         MSG(NODE_SAME_FENCE_DEVICE,
                                             "node '%s' has the same fence device: give another ip or plug"),
                                         node);
        return 0;
}

static int check_result(const DeviceEdit *edit, const char *old, size_t len, const StrBuf *text,
                        struct storaged_error *err)
{
        AUTO_JSON *before = NULL, *devices = NULL;
        json_object *device;

        if (devices_parse(old, len, &before) < 0 || devices_parse(text->data, text->len, &devices) < 0)
                return error_oom(err);
        device = json_get(devices, edit->node);
        if (!device)
                return error_set_param(err, -EINVAL, "member", MSG(INVALID_NODE_NAME, "invalid node name '%s'"),
                                       edit->node);
        TRY(device_check(device, err));
        TRY(check_secrets(edit, json_get(before, edit->node), device, err));
        return check_unique(devices, device, err);
}

int devices_edit(const DeviceEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        const Section *s = NULL;
        StrBuf *lines;
        int r;

        r = section_edit_begin(&e, text, len, SECTION_EDIT_TIGHT);
        if (r < 0)
                return error_set(err, r, "can't read fence-devices.cfg: %s", strerror(-r));
        for (size_t i = e.file.n_sections; i-- > 0;)
                if (str_eq(e.file.sections[i].type, SECTION_TYPE) && str_eq(e.file.sections[i].id, edit->node)) {
                        s = &e.file.sections[i];
                        if (edit->op == DEVICE_REMOVE)
                                section_edit_remove(&e, s);
                }
        TRY(check_edit(edit, s, err));
        if (edit->op == DEVICE_REMOVE)
                return section_edit_finish(&e, to);
        lines = section_edit_extend(&e, s, SECTION_TYPE, edit->node);
        json_object_object_foreach (edit->pairs, key, value) {
                section_edit_unset(&e, s, key);
                if (value)
                        strbuf_addf(lines, "\t%s %s\n", key, json_object_get_string(value));
        }
        return section_edit_finish(&e, to) < 0 ? error_oom(err) : check_result(edit, text, len, to, err);
}

/* --- formatting a device's properties for its fence agent and for the API */

void device_format_input(json_object *device, const char *action, StrBuf *to)
{
        for (const Property *p = properties; p < properties + ELEMENTSOF(properties); p++) {
                const char *value = json_get_string(device, p->name), *quote;

                if (!value || p->kind == VALUE_AGENT || p->kind == VALUE_COMMENT)
                        continue;
                for (const char *c = p->name; *c; c++)
                        strbuf_addc(to, *c == '-' ? '_' : *c);
                /* Quote a value that begins with a quote, because the fence agent strips one pair of quotes. */
                quote = *value == '"' ? "\"" : "";
                strbuf_addf(to, "=%s%s%s\n", quote, value, quote);
        }
        strbuf_addf(to, "action=%s\n", action);
}

bool device_has_secret_in(json_object *device, const char *text)
{
        for (const Property *p = properties; p < properties + ELEMENTSOF(properties); p++) {
                const char *value = json_get_string(device, p->name);

                if (p->kind == VALUE_SECRET && value && strstr(text, value))
                        return true;
        }
        return false;
}

json_object *device_to_json(const char *node, json_object *device)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o = JSON_OBJECT(J_STRING("node", node));

        for (const Property *p = properties; p < properties + ELEMENTSOF(properties); p++) {
                const char *value = json_get_string(device, p->name);
                char key[32];

                (void) snprintf(key, sizeof(key), "has-%s", p->name);
                if (p->kind == VALUE_SECRET)
                        JSON_SET(o, J_BOOL01(key, value));
                else if (!value || judge_value(p->kind, value))
                        continue;
                else if (p->kind == VALUE_NUMBER || p->kind == VALUE_FLAG)
                        JSON_SET(o, J_UINT(p->name, strtoull(value, NULL, 10)));
                else
                        JSON_SET(o, J_STRING(p->name, value));
        }
        if (device_check(device, &why) < 0)
                JSON_SET(o, J_STRING("error", why.text));
        return TAKE(o);
}
