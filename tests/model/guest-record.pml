/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A model for Spin of how two nodes publish and adopt a guest's definition (docs/dev/decisions/0230).
 *
 * A definition is the set of the edits that it contains. An edit is acknowledged once it is published. The property is
 * that no guest starts on a definition that lacks an acknowledged edit. HA may take the guest from a node between any
 * two steps, which stands for a node that hangs, loses the network, and returns.
 *
 *   OLD_NODES   a bit for each node that runs 0.6.0
 *   OLD_HANGS   whether such a node may lose the guest between its check and its write
 *   NO_EPOCH    leaves out the comparison under the lock, to show that it is needed
 */
#define NOBODY 2
#define EDITS 3
#define FAILOVERS 3
#define IS_OLD(n) ((OLD_NODES >> (n)) & 1)
#define IS_MIXED (OLD_NODES != 0)

byte ha_owner;
bool is_ignored;         /* HA does not watch the guest, but may take it from its node */
byte lock = NOBODY;      /* the guest's lock */
byte epoch, record_owner, record;
byte separate;           /* HA's separate copy, which nodes of 0.6.0 read and write */
byte libvirt[2];         /* each node's definition */
byte agreed[2];          /* the cluster's definition when the node last synchronized */
bool is_synced[2];       /* the node has synchronized since it got the guest */
bool is_publishing[2];
byte moving;             /* the edit of a move that has switched the disk, and is not published yet */
byte acknowledged, n_edits, n_failovers;

#define CLUSTERS_DEFINITION ((IS_MIXED && !is_ignored) -> separate : record)

inline adopt(n) {
        if
        :: agreed[n] != CLUSTERS_DEFINITION || !is_synced[n] -> libvirt[n] = CLUSTERS_DEFINITION; agreed[n] = libvirt[n]
        :: else
        fi;
        is_synced[n] = true
}

inline acknowledge(n, definition) {
        acknowledged = acknowledged | definition;
        agreed[n] = definition;
        moving = moving & ~definition
}

proctype old_node(byte n)
{
        byte read;

end:    do
        :: atomic { ha_owner == n -> adopt(n); is_publishing[n] = true };
           read = libvirt[n];
           atomic {
                record = read; record_owner = n; epoch = 0;
                separate = (is_ignored -> separate : read);
                acknowledge(n, read);
                is_publishing[n] = false
           }
        od
}

proctype new_node(byte n)
{
        byte read, seen_epoch, seen_owner, seen_record;
        bool may_write;

end:    do
        :: atomic { /* take the record, and only then read the definition */
                ha_owner == n && lock == NOBODY ->
                epoch = (record_owner == n -> epoch : epoch + 1);
                record_owner = n;
                adopt(n);
                seen_epoch = epoch; seen_owner = record_owner; seen_record = record
           };
           read = libvirt[n];
           atomic { lock == NOBODY -> lock = n };
#ifdef NO_EPOCH
           may_write = true;
#else
           may_write = epoch == seen_epoch && record_owner == seen_owner && record == seen_record && ha_owner == n;
#endif
           atomic { /* the cluster file system refuses the write if the lock has been broken */
                may_write = may_write && lock == n;
                if
                :: may_write -> record = read
                :: else
                fi;
                if
                :: may_write && (!IS_MIXED || is_ignored) -> acknowledge(n, read); may_write = false
                :: else
                fi;
                lock = (lock == n -> NOBODY : lock)
           };
           atomic { /* under HA's lock, which compares the owner and the separate copy */
                if
                :: may_write && ha_owner == n && separate == agreed[n] -> separate = read; acknowledge(n, read)
                :: else
                fi
           }
        od
}

#define MAY_WORK (is_synced[ha_owner] && agreed[ha_owner] == CLUSTERS_DEFINITION)

proctype site()
{
end:    do
        :: atomic { /* an edit, or the switch of a move */
                n_edits < EDITS && MAY_WORK ->
                libvirt[ha_owner] = libvirt[ha_owner] | 1 << n_edits;
                if
                :: moving == 0 -> moving = 1 << n_edits
                :: skip
                fi;
                n_edits++
           }
        :: atomic { !is_ignored && MAY_WORK && !is_publishing[ha_owner] && record == CLUSTERS_DEFINITION -> is_ignored = true }
        :: atomic { /* a failover */
                n_failovers < FAILOVERS && (OLD_HANGS || !is_publishing[ha_owner]) ->
                n_failovers++;
                separate = (is_ignored -> record : separate);
                is_ignored = false;
                lock = NOBODY;
                is_synced[ha_owner] = false;
                ha_owner = 1 - ha_owner
           }
        :: atomic { /* the new owner settles a lost move, and finishes it or undoes it */
                moving != 0 && MAY_WORK && (libvirt[ha_owner] & moving) == 0 ->
                if
                :: libvirt[ha_owner] = libvirt[ha_owner] | moving
                :: moving = 0
                fi
           }
        :: atomic { MAY_WORK -> assert((libvirt[ha_owner] & acknowledged) == acknowledged) } /* a start */
        od
}

init {
        byte n;

        atomic {
                for (n : 0 .. 1) {
                        if
                        :: IS_OLD(n) -> run old_node(n)
                        :: else -> run new_node(n)
                        fi
                };
                run site()
        }
}
