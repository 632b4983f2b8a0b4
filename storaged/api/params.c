/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parameters, from bytes to checked text. Path, query and body share one list, and a name that occurs twice is refused
 * or merged here: two readers of a request must not see different values. Invariant: values are valid UTF-8 without NUL
 * bytes (wire/protocol/http and wire/json check that), and after params_check() only PARAM_MULTILINE ones have line
 * breaks.
 */
#include "api/params.h"

#include <errno.h>
#include <string.h>

#include "base/parse.h"
#include "base/str.h"
#include "base/vec.h"
#include "core/volume/volume.h"
#include "wire/json-scan.h"

#define JSON_VALUES_MAX 16384u /* in a tree, each takes up to 800 bytes */

void params_deinit(Params *p)
{
        for (size_t i = 0; i < p->n; i++) {
                free(p->items[i].name);
                free(p->items[i].value);
        }
        VEC_DEINIT(p);
}

static Param *params_find(const Params *p, const char *name)
{
        for (size_t i = 0; i < p->n; i++)
                if (str_eq(p->items[i].name, name))
                        return &p->items[i];
        return NULL;
}

const char *params_get(const Params *p, const char *name)
{
        const Param *found = params_find(p, name);

        return found ? found->value : NULL;
}

static bool name_is_valid(const char *name)
{
        size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");

        return len > 0 && len <= PARAM_NAME_MAX && name[len] == '\0';
}

/* `first`: the number of parameters before this query or body. */
static int params_merge(const Params *p, size_t first, Param *known, const char *value, struct storaged_error *err)
{
        size_t i = (size_t) (known - p->items);
        char *list;

        if (i < p->n_path && !str_eq(known->value, value))
                return error_set_param(err, -EINVAL, known->name, MSG(DIFFERS_PATH, "differs from '%s' in the path"),
                                       known->value);
        if (i < first)
                return 0;
        if (strlen(known->value) + strlen(value) >= PARAM_LENGTH_MAX)
                return error_set_param(err, -EINVAL, known->name,
                                       MSG(LIST_MAY_ONLY_BYTES_LONG, "list may only be %u bytes long"),
                                       PARAM_LENGTH_MAX);
        if (str_printf(&list, "%s,%s", known->value, value) < 0)
                return -ENOMEM;
        free(known->value);
        known->value = list;
        known->is_array = true;
        return 0;
}

/* Takes `value`, also on failure. */
static int params_take(Params *p, size_t first, const char *name, char *value, bool is_array,
                       struct storaged_error *err)
{
        Param *known = params_find(p, name);
        Param item = { .value = value, .is_array = is_array };
        int r = -EINVAL;

        if (p->is_lenient && (known || str_eq(name, "_dc"))) {
                r = known ? params_merge(p, first, known, value, err) : 0;
                free(value);
                return r;
        }
        if (!name_is_valid(name))
                r = error_set(err, r, "a parameter's name must be 1 to %u letters, digits, - and _", PARAM_NAME_MAX);
        else if (known)
                r = error_set_param(err, r, name, "is given more than once");
        else if (p->n >= PARAMS_MAX)
                r = error_set(err, r, "more than %u parameters", PARAMS_MAX);
        else
                r = (item.name = strdup(name)) ? VEC_PUSH(p, item) : -ENOMEM;
        if (r < 0) {
                free(item.name);
                free(value);
        }
        return r;
}

int params_add(Params *p, const char *name, const char *value, struct storaged_error *err)
{
        char *copy = strdup(value);

        return copy ? params_take(p, p->n, name, copy, false, err) : -ENOMEM;
}

static int add_pairs(Params *p, size_t first, Slice rest, struct storaged_error *err)
{
        int r;

        for (;;) {
                AUTO(freep) char *name = NULL;
                AUTO(freep) char *value = NULL;

                r = http_form_next(&rest, &name, &value);
                if (r == -EINVAL && name && name_is_valid(name))
                        return error_set_param(err, r, name, "is not percent-encoded UTF-8, or contains a NUL byte");
                if (r == -EINVAL)
                        return error_set(err, r, "the name of a parameter is not percent-encoded UTF-8");
                if (r <= 0)
                        return r;
                r = params_take(p, first, name, TAKE(value), false, err);
                if (r < 0)
                        return r;
        }
}

int params_add_form(Params *p, const char *text, size_t len, struct storaged_error *err)
{
        size_t first = p->n;

        for (;;) {
                const char *semicolon = p->is_lenient && len > 0 ? memchr(text, ';', len) : NULL;
                size_t n = semicolon ? (size_t) (semicolon - text) : len;
                int r = add_pairs(p, first, (Slice) { text, n }, err);

                if (r < 0 || !semicolon)
                        return r;
                text += n + 1;
                len -= n + 1;
        }
}

/* Appends a JSON scalar as text. */
static int add_scalar(StrBuf *b, const char *name, json_object *value, struct storaged_error *err)
{
        const char *s;

        switch (json_object_get_type(value)) {
        case json_type_string:
                s = json_object_get_string(value);
                if (strlen(s) != (size_t) json_object_get_string_len(value))
                        return error_set_param(err, -EINVAL, name, "contains a NUL byte");
                strbuf_adds(b, s);
                return 0;
        case json_type_int: /* not by json_object_get_int64(): it clamps from 2^63 on */
                strbuf_adds(b, json_object_to_json_string_ext(value, JSON_C_TO_STRING_PLAIN));
                return 0;
        case json_type_boolean:
                strbuf_adds(b, json_object_get_boolean(value) ? "1" : "0");
                return 0;
        default:
                return error_set_param(err, -EINVAL, name,
                                       "must be a string, an integer, a boolean or a list of these");
        }
}

static int add_array(StrBuf *b, const char *name, json_object *array, struct storaged_error *err)
{
        for (size_t i = 0; i < json_object_array_length(array); i++) {
                size_t start = b->len + (i > 0);
                int r;

                if (i > 0)
                        strbuf_addc(b, ',');
                r = add_scalar(b, name, json_object_array_get_idx(array, i), err);
                if (r < 0)
                        return r;
                if (b->len <= start || memchr(b->data + start, ',', b->len - start))
                        return error_set_param(err, -EINVAL, name,
                                               MSG(ITEMS_LIST_MUST_NOT_EMPTY_CONTAIN,
                                                   "items of a list must not be empty or contain a comma"));
        }
        return 0;
}

static int add_member(Params *p, const char *name, json_object *value, struct storaged_error *err)
{
        bool is_array = json_object_is_type(value, json_type_array);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        char *text;
        int r;

        if (!value && p->is_lenient)
                return 0;
        r = is_array ? add_array(&b, name, value, err) : add_scalar(&b, name, value, err);
        if (r < 0)
                return r;
        text = strbuf_take(&b);
        return text ? params_take(p, p->n, name, text, is_array, err) : -ENOMEM;
}

int params_add_json(Params *p, const char *text, size_t len, struct storaged_error *err)
{
        AUTO_JSON *body = NULL;
        Slice twice;
        int r;

        if (json_scan_count((Slice) { text, len }) > JSON_VALUES_MAX)
                return error_set(err, -EINVAL, "the body has more than %u values", JSON_VALUES_MAX);
        r = json_parse(text, len, &body);
        if (r == -ENOMEM)
                return r;
        if (r < 0 || !json_object_is_type(body, json_type_object))
                return error_set(err, -EINVAL, "the body is not a JSON object");
        if (http_json_find_duplicate(text, len, &twice)) {
                AUTO(freep) char *name = strndup(twice.data, twice.len < PARAM_NAME_MAX ? twice.len : PARAM_NAME_MAX);

                return name ? error_set_param(err, -EINVAL, name, "is given more than once") : -ENOMEM;
        }
        json_object_object_foreach (body, key, value) {
                r = name_is_valid(key)
                            ? add_member(p, key, value, err)
                            : error_set(err, -EINVAL, "a parameter's name must be 1 to %u letters, digits, - and _",
                                        PARAM_NAME_MAX);
                if (r < 0)
                        return r;
        }
        return 0;
}

static bool has_bad_control(const char *s, bool is_multiline)
{
        for (; *s; s++)
                if (((unsigned char) *s < 0x20 || *s == 0x7f) && !(is_multiline && strchr("\n\r\t", *s)))
                        return true;
        return false;
}

static int check_integer(const ParamSpec *spec, const char *value, struct storaged_error *err)
{
        bool is_limited = spec->min != 0 || spec->max != 0;
        int64_t v;
        int r = parse_i64(value, &v);

        if (r == -ERANGE)
                return error_set_param(err, -EINVAL, spec->name, MSG(NUMBER_TOO_LARGE, "number is too large"));
        if (r < 0)
                return error_set_param(err, -EINVAL, spec->name,
                                       MSG(TYPE_CHECK_INTEGER_FAILED_GOT, "type check ('integer') failed - got '%s'"),
                                       value);
        if (is_limited && v < spec->min)
                return error_set_param(err, -EINVAL, spec->name,
                                       PUBLIC_MSG(VALUE_TOO_SMALL, "value must have a minimum value of %lld", min),
                                       (long long) spec->min);
        if (is_limited && v > spec->max)
                return error_set_param(err, -EINVAL, spec->name,
                                       PUBLIC_MSG(VALUE_TOO_LARGE, "value must have a maximum value of %lld", max),
                                       (long long) spec->max);
        return 0;
}

static int check_word(const ParamSpec *spec, const char *word, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf known = STRBUF_INIT;

        for (size_t i = 0; spec->values[i]; i++) {
                if (str_eq(spec->values[i], word))
                        return 0;
                strbuf_addf(&known, "%s%s", i > 0 ? ", " : "", spec->values[i]);
        }
        return error_set_param(
                err, -EINVAL, spec->name,
                MSG(VALUE_NOT_HAVE_ENUMERATION, "value '%s' does not have a value in the enumeration '%s'"), word,
                known.data ? known.data : "");
}

static int check_enum(const ParamSpec *spec, const char *value, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        int r;

        if (!(spec->flags & PARAM_LIST))
                return check_word(spec, value, err);
        r = strlist_split(&words, value, ",; ");
        if (r >= 0 && words.n == 0)
                return error_set_param(err, -EINVAL, spec->name, MSG(LIST_EMPTY, "the list is empty"));
        for (size_t i = 0; r >= 0 && i < words.n; i++)
                r = check_word(spec, words.items[i], err);
        return r;
}

static int check_size(const ParamSpec *spec, const char *value, struct storaged_error *err)
{
        bool is_relative = (spec->flags & PARAM_SIGNED_SIZE) && value[0] == '+';
        uint64_t bytes;
        int r = parse_alloc_size(value + is_relative, &bytes);

        if (r == -ERANGE)
                return error_set_param(err, -EINVAL, spec->name, MSG(SIZE_TOO_LARGE, "size '%s' is too large"), value);
        if (r < 0)
                return error_set_param(
                        err, -EINVAL, spec->name,
                        PUBLIC_MSG(SIZE_INVALID, "invalid size '%s': use KiB, or a number with M, G or T", value),
                        value);
        return 0;
}

static int check_name(const ParamSpec *spec, const char *value, struct storaged_error *err)
{
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-:";
        const bool may_have_time = str_eq(spec->arg, "snapshot"); /* as in sanoid's names */
        const bool has_other_characters = value[strspn(value, allowed)] || (strchr(value, ':') && !may_have_time);

        if (!has_other_characters && value[0] != '-' && value[0] != '.')
                return 0;
        /* Existing snapshots may have any such name, but the advice must also hold for a new one. */
        if (str_eq(spec->name, "snapname"))
                return volume_check_snapshot_name(value, err);
        return error_set_param(
                err, -EINVAL, spec->name,
                PUBLIC_MSG(NAME_INVALID,
                           "invalid name '%s': use letters, digits, '_', '-' and '.', but not '-' or '.' first", value),
                value);
}

int param_check(const ParamSpec *spec, const char *value, struct storaged_error *err)
{
        uint32_t max_length = spec->max_length > 0 ? spec->max_length : PARAM_LENGTH_MAX, vmid;
        bool flag;

        if (strlen(value) > max_length)
                return error_set_param(err, -EINVAL, spec->name,
                                       PUBLIC_MSG(VALUE_TOO_LONG, "value may only be %u bytes long", max), max_length);
        if (has_bad_control(value, spec->flags & PARAM_MULTILINE))
                return error_set_param(
                        err, -EINVAL, spec->name,
                        MSG(LINE_BREAKS_CONTROL_CHARACTERS, "line breaks and control characters are not allowed"));
        if (!*value)
                return spec->flags & PARAM_EMPTY ? 0
                                                 : error_set_param(err, -EINVAL, spec->name,
                                                                   PUBLIC_MSG(VALUE_EMPTY, "value must not be empty"));
        switch (spec->type) {
        case PARAM_STRING:
                break;
        case PARAM_INTEGER:
                return check_integer(spec, value, err);
        case PARAM_BOOLEAN:
                return parse_bool(value, &flag) >= 0 ? 0
                                                     : error_set_param(err, -EINVAL, spec->name,
                                                                       MSG(TYPE_CHECK_BOOLEAN_FAILED_GOT,
                                                                           "type check ('boolean') failed - got '%s'"),
                                                                       value);
        case PARAM_ENUM:
                return check_enum(spec, value, err);
        case PARAM_SIZE:
                return check_size(spec, value, err);
        case PARAM_NAME:
                return check_name(spec, value, err);
        case PARAM_VMID:
                return parse_vmid(value, strlen(value), &vmid) >= 0
                               ? 0
                               : error_set_param(
                                         err, -EINVAL, spec->name,
                                         PUBLIC_MSG(VMID_INVALID, "invalid VMID '%s': use 100 to 999999999", value),
                                         value);
        }
        return 0;
}

const ParamSpec *param_spec_find(const ParamSpec *specs, const char *name)
{
        for (const ParamSpec *s = specs; s && s->name; s++)
                if (str_eq(s->name, name))
                        return s;
        return NULL;
}

int params_check(const Params *p, const ParamSpec *specs, bool any_other, struct storaged_error *err)
{
        for (size_t i = 0; i < p->n; i++) {
                const Param *param = &p->items[i];
                const ParamSpec *spec = param_spec_find(specs, param->name);
                /* The handler checks what the table does not know; here it only has to be one line of text. */
                const ParamSpec other = { .name = param->name, .type = PARAM_STRING, .flags = PARAM_EMPTY };
                int r;

                if (!spec && !any_other)
                        return error_set_param(err, -EINVAL, param->name,
                                               MSG(PROPERTY_NOT_DEFINED_SCHEMA_ALLOW,
                                                   "property is not defined in schema and the "
                                                   "schema does not allow additional properties"));
                if (!spec)
                        spec = &other;
                if (param->is_array && !(spec->flags & PARAM_LIST))
                        return error_set_param(err, -EINVAL, param->name,
                                               MSG(MUST_ONE_VALUE_NOT_LIST, "must be one value, not a list"));
                r = param_check(spec, param->value, err);
                if (r < 0)
                        return r;
        }
        for (const ParamSpec *s = specs; s && s->name; s++)
                if ((s->flags & PARAM_REQUIRED) && !params_find(p, s->name))
                        return error_set_param(
                                err, -EINVAL, s->name,
                                PUBLIC_MSG(PARAMETER_MISSING, "property is missing and it is not optional"));
        return 0;
}

bool params_get_bool(const Params *p, const char *name, bool dflt)
{
        const char *value = params_get(p, name);
        bool v;

        return value && parse_bool(value, &v) >= 0 ? v : dflt;
}

int64_t params_get_int(const Params *p, const char *name, int64_t dflt)
{
        const char *value = params_get(p, name);
        int64_t v;

        return value && parse_i64(value, &v) >= 0 ? v : dflt;
}

static int add_list(json_object *args, const ParamSpec *spec, const char *value)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        AUTO_JSON *array = json_object_new_array();
        int r = array ? strlist_split(&words, value, ",; ") : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < words.n; i++)
                r = json_object_array_add(array, json_object_new_string(words.items[i])) < 0 ? -ENOMEM : 0;
        return r < 0 ? r : json_add(args, spec->arg, TAKE(array));
}

static int add_arg(json_object *args, const Params *p, const ParamSpec *spec, const char *value)
{
        uint64_t bytes = 0;

        switch (spec->type) {
        case PARAM_INTEGER:
        case PARAM_VMID:
                return json_add_int(args, spec->arg, params_get_int(p, spec->name, 0));
        case PARAM_BOOLEAN:
                return json_add(args, spec->arg, json_object_new_boolean(params_get_bool(p, spec->name, false)));
        case PARAM_SIZE:
                (void) parse_alloc_size(value, &bytes); /* has passed the check */
                return json_add_uint(args, spec->arg, bytes);
        case PARAM_STRING:
        case PARAM_ENUM:
        case PARAM_NAME:
                break;
        }
        return spec->flags & PARAM_LIST ? add_list(args, spec, value) : json_add_string(args, spec->arg, value);
}

json_object *params_to_args(const Params *p, const ParamSpec *specs)
{
        AUTO_JSON *args = json_object_new_object();
        int r = args ? 0 : -ENOMEM;

        for (const ParamSpec *s = specs; r >= 0 && s && s->name; s++) {
                const char *value = s->arg ? params_get(p, s->name) : NULL;

                if (value)
                        r = add_arg(args, p, s, value);
        }
        return r < 0 ? NULL : TAKE(args);
}

json_object *param_spec_to_json(const ParamSpec *spec)
{
        static const char *const types[] = {
                [PARAM_STRING] = "string", [PARAM_INTEGER] = "integer", [PARAM_BOOLEAN] = "boolean",
                [PARAM_ENUM] = "enum",     [PARAM_SIZE] = "size",       [PARAM_VMID] = "integer",
                [PARAM_NAME] = "string"
        };
        bool is_vmid = spec->type == PARAM_VMID;
        AUTO_JSON *o = json_object_new_object();
        AUTO_JSON *values = spec->values ? json_object_new_array() : NULL;
        int r;

        if (!o || (spec->values && !values))
                return NULL;
        r = json_add_string(o, "type", types[spec->type]);
        if (r >= 0)
                r = json_add_bool01(o, "optional", !(spec->flags & PARAM_REQUIRED));
        if (r >= 0 && (spec->flags & PARAM_LIST))
                r = json_add_bool01(o, "list", true);
        if (r >= 0 && (is_vmid || spec->min != 0 || spec->max != 0))
                r = json_add_int(o, "minimum", is_vmid ? 100 : spec->min);
        if (r >= 0 && (is_vmid || spec->min != 0 || spec->max != 0))
                r = json_add_int(o, "maximum", is_vmid ? 999999999 : spec->max);
        if (r >= 0 && (spec->type == PARAM_STRING || spec->type == PARAM_NAME))
                r = json_add_int(o, "maxLength", spec->max_length > 0 ? spec->max_length : PARAM_LENGTH_MAX);
        for (size_t i = 0; r >= 0 && values && spec->values[i]; i++)
                r = json_object_array_add(values, json_object_new_string(spec->values[i]));
        if (r >= 0 && values)
                r = json_add(o, "enum", TAKE(values));
        if (r >= 0)
                r = json_add_string(o, "description", spec->description);
        return r < 0 ? NULL : TAKE(o);
}
