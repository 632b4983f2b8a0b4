/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the settings that an administrator has made on a single image with Ceph's tools. A copy of the image loses
 * them, and gets the settings of its own pool.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "rbd/store.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define OVERRIDE "conf_" /* `rbd config image set` stores its options as metadata with this prefix */
#define TEXT_MAX 16384

static int list_settings(rbd_image_t image, StrBuf *to)
{
        char keys[TEXT_MAX] = "", values[TEXT_MAX] = "";
        size_t n_keys = sizeof(keys), n_values = sizeof(values);
        rbd_mirror_image_info_t mirror = { 0 };
        const char *value = values;
        int r;

        TRY(rbd_mirror_image_get_info(image, &mirror, sizeof(mirror)));
        if (mirror.state == RBD_MIRROR_IMAGE_ENABLED)
                strbuf_adds(to, "mirroring to another Ceph cluster");
        (void) rbd_mirror_image_get_info_cleanup(&mirror);
        r = rbd_metadata_list(image, OVERRIDE, 64, keys, &n_keys, values, &n_values);
        for (const char *key = keys; r >= 0 && key < keys + n_keys && str_skip(key, OVERRIDE); key += strlen(key) + 1) {
                strbuf_addf(to, "%s%s=%s", to->len ? ", " : "", key + strlen(OVERRIDE), value);
                value += strlen(value) + 1;
        }
        if (r < 0)
                return r;
        return strbuf_error(to);
}

int rbdstore_settings(RbdStore *s, const struct storaged_config *args, storaged_json_fn fn, void *userdata,
                      STORAGED_ERR)
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(strbuf_deinit) StrBuf found = STRBUF_INIT;
        AUTO_JSON *answer = NULL;
        const char *text;
        int r;

        TRY(host->parse_volname(host->handle, storaged_config_get(args, "volume"), &vol, err));
        STORE_WATCH(s, "read the settings of '%s'", vol.name);
        TRY(store_open(s, err));
        TRY(image_open(s, vol.name, NULL, IMAGE_READ, &image, err));
        r = list_settings(image, &found);
        if (r < 0)
                return image_fail(s, r, "read the settings of", vol.name, err);
        answer = JSON_OBJECT(J_TEXT("settings", found.data));
        text = json_object_to_json_string(answer);
        alloc_check(text != NULL);
        return fn(userdata, text, strlen(text));
}
