/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/modules.h"

#include "api/api-module.h"

/*
 * The Makefile defines ALL_MODULES as `MODULE(backup) MODULE(ceph) ...`. Without that macro, the daemon is built with
 * no modules.
 */
#ifndef ALL_MODULES
#define ALL_MODULES
#endif

#define MODULE(name) extern const Module name##_module;
ALL_MODULES
#undef MODULE

#define MODULE(name) &name##_module,
static const Module *const modules[] = { &core_module, &api_module, ALL_MODULES NULL };

void modules_register_all(void)
{
        modules_register(modules);
}
