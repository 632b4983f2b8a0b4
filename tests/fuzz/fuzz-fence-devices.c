/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes fence-devices.cfg. An agent gets one action, no secret is shown, and an edit changes only its own device. */
#include <assert.h>

#include "modules/fencing/device.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_device(const char *node, json_object *device)
{
        AUTO(strbuf_deinit) StrBuf input = STRBUF_INIT;
        AUTO_JSON *shown = device_to_json(node, device);

        assert(shown && !json_get(shown, "password") && !json_get(shown, "community"));
        if (device_check(device, NULL) < 0)
                return;
        assert(!strchr(json_get_string(device, "agent"), '/'));
        strbuf_addc(&input, '\n');
        device_format_input(device, "status", &input);
        assert(str_eq(strstr(input.data, "\naction="), "\naction=status\n") && !strchr(input.data, '\r'));
}

static void check_edit(enum device_op op, const char *text, size_t size, json_object *before)
{
        AUTO(strbuf_deinit) StrBuf edited = STRBUF_INIT;
        AUTO_JSON *pairs = json_object_new_object(), *after = NULL;

        assert(json_add_string(pairs, "agent", "fence_ilo4") >= 0 && json_add_string(pairs, "password", "new") >= 0);
        if (devices_edit(&(DeviceEdit) { op, "n1", pairs }, text, size, &edited, NULL) < 0)
                return;
        assert(devices_parse(edited.data ?: "", edited.len, &after) >= 0);
        if (op == DEVICE_REMOVE)
                assert(!json_get(after, "n1"));
        else
                assert(str_eq(json_get_string(json_get(after, "n1"), "password"), "new"));
        json_object_object_foreach (before, node, device)
                assert(str_eq(node, "n1") || json_object_equal(device, json_get(after, node)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        const char *text = size > 0 ? (const char *) data : "";
        AUTO_JSON *devices = NULL;

        assert(devices_parse(text, size, &devices) >= 0);
        json_object_object_foreach (devices, node, device)
                check_device(node, device);
        for (enum device_op op = DEVICE_ADD; op <= DEVICE_REMOVE; op++)
                check_edit(op, text, size, devices);
        return 0;
}
