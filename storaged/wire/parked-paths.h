/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A directory below the root that exists only while this node has parked paths (plugins/multipath/parked.c). */
#define PARKED_PATHS_DIR "/run/storaged/parked-paths"
