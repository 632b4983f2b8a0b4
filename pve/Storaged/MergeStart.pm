# SPDX-License-Identifier: GPL-2.0-or-later
#
# Prepares the deletion of a running guest's snapshot, before QEMU merges the snapshot with its neighbour.
#
# Proxmox VE does not tell a plugin of that deletion. It only asks who takes snapshots of the volume, and then for the
# chain. So these two methods find out whether a deletion is under way.
package Storaged::MergeStart;

use strict;
use warnings;

use Storaged::Chain qw(chain_info chain_step thin_snapshots);
use Storaged::Client qw(must_change);
use Storaged::GuestConfig;
use Storaged::Internals;
use Storaged::Leases;
use Storaged::MergeSwitch;
use Storaged::Node qw(task_type);
use Storaged::Reopening;
use Storaged::VolumeName qw(is_chain);

# By volume: the snapshot that is being deleted from another branch than the running guest's.
my %on_other_branch;

# Tells whether this process may be deleting a snapshot. A guest whose deletion has failed stays marked, and may be started.
sub may_be_deleting {
    return 1 if Storaged::Internals::is_running('snapshot_deletion');
    return 0 if Storaged::Internals::is_confirmed('snapshot_deletion') || Storaged::Internals::is_running('guest_start');
    return scalar task_type() =~ /\A(?:|qmdelsnapshot|qmsnapshot)\z/;
}

# Returns the snapshot of the volume that this process is deleting, or undef. The guest's configuration names it. The
# arguments of Proxmox VE's function are read only if the configuration names none, or several.
sub snapshot_being_deleted {
    my ($builtin, $storeid, $volname) = @_;

    return undef if !may_be_deleting();
    my $owner  = ($builtin->parse_volname($volname))[2];
    my @marked = Storaged::GuestConfig::snapshots_being_deleted($owner, $storeid, $volname);

    return $marked[0] if @marked == 1;
    return undef if !@marked && !Storaged::Internals::is_running('snapshot_deletion') && task_type() ne 'qmdelsnapshot';
    my $operation = "delete a snapshot of '$storeid:$volname' under its running guest";

    Storaged::Internals::require_match($operation, 'snapshot_deletion');
    my $call = Storaged::Internals::arguments_of('snapshot_deletion')
        // die "can't $operation: several deletions are unfinished; stop the guest, and delete the snapshot then\n";
    return $call->{snapshot};
}

# QEMU does not have a snapshot of another branch open, so the storage deletes such a snapshot alone.
sub volume_qemu_snapshot_method {
    my ($builtin, $storeid, $scfg, $volname, @more) = @_;
    my $method = $builtin->volume_qemu_snapshot_method($storeid, $scfg, $volname, @more);

    return $method if !$scfg->{vgname} || !is_chain($builtin, $scfg, $volname);
    my $snapname = snapshot_being_deleted($builtin, $storeid, $volname) // return $method;

    return $method if !thin_snapshots($scfg, $storeid, $volname)->{$snapname};
    return $method if chain_info($builtin, $scfg, $storeid, $volname)->{$snapname};
    $on_other_branch{"$storeid:$volname"} = $snapname;
    return 'storage';
}

# Tells, once, whether volume_qemu_snapshot_method() has left the deletion of this snapshot to the storage.
sub is_on_other_branch {
    my ($storeid, $volname, $snapname) = @_;
    return (delete $on_other_branch{"$storeid:$volname"} // '') eq $snapname;
}

sub prepare_merge {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;

    if (thin_snapshots($scfg, $storeid, $volname)->{$snapname}) {
        must_change(POST => 'prepare-merge', $storeid, $volname, snapname => $snapname);
        return;
    }

    # A volume of full size needs no room. But whatever would refuse the step after the merge must do so now, and a resize
    # to the present size finds that out without changing anything.
    Storaged::Leases::activate_volume($builtin, $storeid, $scfg, $volname);
    my $size = chain_info($builtin, $scfg, $storeid, $volname)->{current}{'virtual-size'};

    chain_step($storeid, $volname, resize => 'current', bytes => $size);
    return;
}

sub volume_snapshot_info {
    my ($builtin, $scfg, $storeid, $volname) = my @volume = @_;

    return chain_info(@volume) if !is_chain($builtin, $scfg, $volname);
    my $operation = "delete a snapshot of '$storeid:$volname' under its running guest";
    my $is_deleting;

    if (!$scfg->{vgname}) {
        $is_deleting = Storaged::Internals::is_running('snapshot_deletion') || task_type() eq 'qmdelsnapshot';
        Storaged::Reopening::check_internals($operation) if $is_deleting;
    } elsif (defined(my $snapname = snapshot_being_deleted($builtin, $storeid, $volname))) {
        $is_deleting = 1;
        Storaged::Reopening::check_internals($operation);
        prepare_merge(@volume, $snapname);
    }
    my $chain = chain_info(@volume);

    Storaged::MergeSwitch::prepare($storeid, $volname, $chain) if $is_deleting;
    return $chain;
}

1;
