/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-record`; see README.md. */
#include "core/module.h"

#include "modules/guest-record/record-kinds.h"

const Module guest_record_module = {
        .name = "guest-record",
        .records = guest_record_record_kinds,
};
