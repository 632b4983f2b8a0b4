/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/params-decode.h"

#include <assert.h>
#include <string.h>

#include "base/parse.h"
#include "base/str.h"

/* The row's limits make sure that the value fits. */
static void store_integer(void *member, size_t size, int64_t value)
{
        if (size == sizeof(uint32_t))
                *(uint32_t *) member = (uint32_t) value;
        else
                *(int64_t *) member = value;
}

static void store_value(void *member, const Params *p, const ParamSpec *spec)
{
        const char *value = params_get(p, spec->name);

        switch (spec->type) {
        case PARAM_STRING:
        case PARAM_ENUM:
        case PARAM_NAME:
                *(const char **) member = value;
                break;
        case PARAM_BOOLEAN:
                *(bool *) member = params_get_bool(p, spec->name, false) != spec->member.is_negated;
                break;
        case PARAM_INTEGER:
        case PARAM_VMID:
                store_integer(member, spec->member.size, params_get_int(p, spec->name, 0));
                break;
        case PARAM_SIZE:
                (void) parse_alloc_size(value, member); /* has passed the check */
                break;
        }
}

void params_decode(const Params *p, const ParamSpec *specs, const char *struct_name, void *ret)
{
        for (const ParamSpec *spec = specs; spec && spec->name; spec++) {
                if (!spec->member.struct_name)
                        continue;
                assert(str_eq(spec->member.struct_name, struct_name));
                assert(!(spec->flags & PARAM_SIGNED_SIZE));
                if (!params_get(p, spec->name))
                        continue;
                store_value((char *) ret + spec->member.offset, p, spec);
                if (spec->member.presence > 0)
                        *(bool *) ((char *) ret + spec->member.presence - 1) = true;
        }
}
