/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/alloc.h"
#include "modules/snapshot/layers.h"

static const JsonField layer_fields[] = {
        JSON_STRING(Layer, name, "name", JSON_REQUIRED),
        JSON_STRING(Layer, path, "path", JSON_REQUIRED),
        JSON_STRING(Layer, link, "link", JSON_REQUIRED),
        JSON_STRING(Layer, device, "device"),
        { 0 },
};

const JsonField layers_fields[] = {
        JSON_STRUCTS(Layers, stored, "stored", layer_fields),
        JSON_STRINGS(Layers, open, "layers"),
        JSON_UINT(Layers, written, "written"),
        JSON_BOOL(Layers, is_thin, "thin"),
        { 0 },
};

void layers_deinit(Layers *l)
{
        json_struct_deinit(layers_fields, l);
}

void layers_adopt_link(Layers *l, const char *link, const char *device)
{
        VEC_EACH (layer, &l->stored)
                if (str_eq(layer->device, device))
                        str_assign(&layer->link, link);
}

static bool are_open(const Layers *l, size_t first, bool accepts_paths)
{
        if (first >= l->stored.n || l->open.n < l->stored.n - first)
                return false;
        for (size_t i = first; i < l->stored.n; i++) {
                const char *open = l->open.items[i - first];

                if (!str_eq(open, l->stored.items[i].link) && !(accepts_paths && str_eq(open, l->stored.items[i].path)))
                        return false;
        }
        return true;
}

enum layers_match layers_match(const Layers *l)
{
        if (are_open(l, 0, true))
                return are_open(l, 0, false) ? LAYERS_PINNED : LAYERS_BY_PATH;
        return are_open(l, 1, false) ? LAYERS_BYPASSED : LAYERS_FOREIGN;
}

const Layer *layers_find(const Layers *l, const char *name)
{
        for (size_t i = 0; i < l->stored.n; i++)
                if (str_eq(l->stored.items[i].name, name))
                        return &l->stored.items[i];
        return NULL;
}

const char *layers_find_above_merged(const Layers *l, const char *snapshot, const char *link)
{
        const Layer *base = layers_find(l, snapshot);

        if (!base || !link || strlist_has(&l->open, link))
                return NULL;
        for (size_t i = 1; i < l->open.n; i++)
                if (str_eq(l->open.items[i], base->link))
                        return l->open.items[i - 1];
        return NULL;
}
