/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The module descriptor that registers the core's own API routes and the login code. */
#include "core/module.h"

extern const Module api_module;
