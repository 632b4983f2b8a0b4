/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A directory that exists only while this node has parked paths. These are LUN paths that were taken out of multipathd
 * because they were down during a resize (plugins/multipath/parked.c). The name is relative to the root directory.
 */
#define PARKED_PATHS_DIR "/run/storaged/parked-paths"
