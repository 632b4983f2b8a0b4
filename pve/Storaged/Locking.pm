# SPDX-License-Identifier: GPL-2.0-or-later
#
# Decides who takes a storage's lock: Proxmox VE, or storaged.
#
# storaged takes that lock for each change of a managed storage. So Proxmox VE must not hold the lock while the plugin
# asks storaged, which would wait in vain.
package Storaged::Locking;

use strict;
use warnings;

use Storaged::Internals;
use Storaged::Switch;

# By managed storage: the function of Proxmox VE that holds its lock in this process.
my %holders;

# The managed storages whose lock is left to storaged, whoever asks for it.
my %is_left_to_storaged;

# Runs code of Proxmox VE whose locked sections only call the plugin.
sub leave_lock_to_storaged {
    my ($storeid, $code) = @_;

    local $is_left_to_storaged{$storeid} = 1;
    return $code->();
}

# Stands for the method cluster_lock_storage. $caller is the function that has called the method.
sub lock_storage {
    my ($builtin, $caller, $storeid, $shared, $timeout, $code, @arguments) = @_;
    my $section = sub {
        my ($is_managed) = @_;

        if ($is_managed && ($is_left_to_storaged{$storeid} || Storaged::Internals::is_known_lock_holder($caller))) {
            return $code->(@arguments);
        }
        if (!$is_managed && $caller eq 'PVE::Storage::vdisk_alloc' && $builtin->isa('Storaged::Lvm')) {
            return Storaged::Lvm::postpone_lock($storeid, sub { $builtin->cluster_lock_storage($storeid, $shared, $timeout, $code, @arguments) });
        }
        local $holders{$storeid} = $is_managed ? $caller || 'a program' : undef;
        return $builtin->cluster_lock_storage($storeid, $shared, $timeout, $code, @arguments);
    };

    return Storaged::Switch::keep_answer($storeid, $section);
}

# Refuses a change while an unknown function holds the lock. Proxmox VE's own code can't stand in: it ignores leases.
sub check_unlocked {
    my ($storeid, $method) = @_;
    my $holder = $holders{$storeid} // return;

    die "can't change managed storage '$storeid' with this version of Proxmox VE: $holder calls $method while it holds "
        . "the storage's lock; upgrade the package storaged-pve\n";
}

1;
