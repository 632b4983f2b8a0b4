/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The routes that change the snapshot chain of a running guest. The program that manages the guest calls them between
 * its commands to QEMU.
 */
#include "api/route.h"
#include "api/routes/volume-api.h"
#include "api/volume-permission.h"

static const char *const steps[] = { "add", "drop", "rename", "resize", NULL };

static const ParamSpec list_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec step_params[] = {
        VOLUME_PARAM,
        { .name = "step",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = steps,
          .arg = "step",
          .description = "add an overlay; drop an image that QEMU has merged; rename one; make room to resize one." },
        { .name = "snapname",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 40,
          .arg = "snapshot",
          .description = "The image: a snapshot's name, or 'current' for the volume's own." },
        { .name = "target",
          .type = PARAM_NAME,
          .max_length = 40,
          .arg = "target",
          .description = "For rename: the new name, or 'current'." },
        { .name = "bytes",
          .type = PARAM_INTEGER,
          .min = 1024,
          .max = INT64_MAX,
          .arg = "size",
          .description = "For resize: the new virtual size, a multiple of 1024." },
        { 0 },
};

const Route chain_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/chain", list_params, .op = VOLUME_LIST_CHAIN,
          .permission = PERMIT_VOLUME(PRIV_DATASTORE_AUDIT),
          .description = "The images of a volume's chain of snapshots, newest first.", .handler = volume_handle },
        { "POST", "/nodes/{node}/storage/{storage}/chain", step_params, .op = VOLUME_STEP_CHAIN,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "One step in changing a chain that a running guest has open.", .handler = volume_handle },
        { 0 },
};
