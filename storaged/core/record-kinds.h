/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kinds of record that the core stores. record-kinds.c describes each. */
#include "core/job/record.h"

extern const RecordKind lease_record_kind;
extern const RecordKind local_lease_record_kind;
extern const RecordKind ticket_record_kind;
extern const RecordKind shared_disk_record_kind;
extern const RecordKind op_lock_record_kind;
extern const RecordKind storage_aliases_record_kind;
extern const RecordKind managed_record_kind;
extern const RecordKind running_record_kind;
extern const RecordKind removal_record_kind;
extern const RecordKind volume_move_state_record_kind;
extern const RecordKind local_volume_move_state_record_kind;
extern const RecordKind change_record_kind;
extern const RecordKind vg_record_kind;
extern const RecordKind local_vg_record_kind;
extern const RecordKind group_use_record_kind;
extern const RecordKind declared_local_record_kind;
extern const RecordKind former_vg_record_kind;
extern const RecordKind vg_writer_record_kind;
extern const RecordKind local_vg_writer_record_kind;
extern const RecordKind fence_node_record_kind;
extern const RecordKind leaving_record_kind;
extern const RecordKind removed_nodes_record_kind;
extern const RecordKind authority_record_kind;
extern const RecordKind node_cert_record_kind;
extern const RecordKind node_key_record_kind;
extern const RecordKind https_record_kind;
extern const RecordKind https_fingerprint_record_kind;
extern const RecordKind ticket_keys_record_kind;
extern const RecordKind sessions_record_kind;
extern const RecordKind logouts_record_kind;
extern const RecordKind abandoned_record_kind;
extern const RecordKind task_record_kind;
extern const RecordKind task_results_record_kind;
extern const RecordKind lock_record_kind;
extern const RecordKind own_lock_record_kind;

/* Lists all of these kinds, and ends with NULL. */
extern const RecordKind *const core_record_kinds[];
