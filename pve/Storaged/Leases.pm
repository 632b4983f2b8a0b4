# SPDX-License-Identifier: GPL-2.0-or-later
#
# The methods of a managed storage that activate and deactivate a volume. storaged takes and releases the volume's lease.
package Storaged::Leases;

use strict;
use warnings;

use Storaged::Client qw(data_of must_change try_change);
use Storaged::Emergency;
use Storaged::Internals;
use Storaged::Node qw(succeeds task_object task_type);
use Storaged::Qmeventd;
use Storaged::ThinDrives;
use Storaged::Status;
use Storaged::ThinRoom;
use Storaged::VolumeName qw(format_of is_disk is_qcow2_on_lvm is_saved_memory);

# The replies of a storaged that is down, fails, or lacks its cluster. Any other error is a refusal.
my %IS_UNABLE = map { $_ => 1 } 0, 500, 503, 504;

# Returns the guest that is about to open the volume, if that is known. storaged then refuses another guest's disk.
sub starting_guest {
    return task_object() if task_type() =~ /\A(?:qm|vz)start\z/ && task_object() =~ /\A\d+\z/;

    # Other tasks start guests, too, as a reboot and a rollback do.
    for my $key (qw(hot_plug container_hot_plug guest_start)) {
        my $call = Storaged::Internals::arguments_of($key);
        return $call->{vmid} if $call;
    }
    return undef;
}

sub check_qcow2_on_lvm {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    die "'$storeid:$volname' is a qcow2 image, which this Proxmox VE would open as raw: upgrade it to version 9\n"
        if format_of($builtin, $volname) ne 'qcow2';
    return if Storaged::Emergency::covers_volume($storeid, $volname);
    Storaged::ThinDrives::check_error_policy($storeid, $volname);
    Storaged::Qmeventd::check_backup("$storeid:$volname") if $scfg->{thin};
    return;
}

sub activate_volume {
    my ($builtin, @arguments) = @_;
    my ($storeid, $scfg, $volname, $snapname) = @arguments;

    return $builtin->activate_volume(@arguments) if !is_disk($builtin, $volname);
    check_qcow2_on_lvm($builtin, $storeid, $scfg, $volname) if is_qcow2_on_lvm($scfg, $volname);
    my $began = time();
    my $reply = try_change(
        POST => 'activate', $storeid, $volname,
        snapname        => $snapname || undef,
        guest           => starting_guest(),
        'migrated-from' => $ENV{PVE_MIGRATED_FROM} || undef,
    );

    # Even an emergency start obeys a refusal, such as that of a volume which another node uses.
    my $is_unable = $IS_UNABLE{ $reply->{status} };

    if ($is_unable && Storaged::Emergency::covers_volume($storeid, $volname)) {
        return Storaged::Emergency::activate_volume($reply->{error}, $builtin, @arguments);
    }
    if ($is_unable && (!$reply->{status} || $reply->{error} =~ /Corosync does not answer/)) {
        $reply->{error} .= '. If a guest must start now, and no other node uses its disks, run storaged-emergency-start VMID';
    }
    Storaged::Status::announce_fences($began);
    data_of($reply);
    Storaged::Qmeventd::protect_guests();
    Storaged::ThinRoom::borrow_room($storeid, $volname);
    return 1;
}

# For a container, Proxmox VE maps an RBD image itself, also where storaged maps none.
sub unmap_for_container {
    my ($builtin, $storeid, $scfg, $volname, $snapname) = @_;

    $builtin->unmap_volume($storeid, $scfg, $volname, $snapname) if $scfg->{type} eq 'rbd' && !$scfg->{krbd};
    return;
}

# A mapping keeps an RBD image open, which forbids some changes, and Proxmox VE often leaves one behind.
# If a guest uses the mapping, it stays, and the change itself is refused with the reason.
sub unmap_for_change {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    unmap_for_container($builtin, $storeid, $scfg, $volname);
    try_change(POST => 'deactivate', $storeid, $volname) if $scfg->{krbd};
    return;
}

# Runs the code, and turns its error into a warning if the volume has saved memory. Proxmox VE forgets the saved memory of
# a resumed guest only after it has deactivated and freed that volume. After an error, the next start would load the old
# memory over newer disks.
sub only_warn_for_saved_memory {
    my ($storeid, $volname, $code) = @_;

    return $code->() if !is_saved_memory($volname);
    local $@ = undef;
    eval { $code->(); 1 } or warn "$@'$storeid:$volname' is left behind: free it later, unless a guest still names it\n";
    return undef;
}

sub deactivate_volume {
    my ($builtin, $storeid, $scfg, $volname, $snapname, @more) = @_;

    return $builtin->deactivate_volume($storeid, $scfg, $volname, $snapname, @more) if !is_disk($builtin, $volname);
    my $deactivate = sub {
        unmap_for_container($builtin, $storeid, $scfg, $volname, $snapname);
        Storaged::ThinRoom::return_room($storeid, $volname);
        must_change(POST => 'deactivate', $storeid, $volname, snapname => $snapname || undef, settle => 1);
    };

    # storaged refuses a disabled storage, and an error would make Proxmox VE skip its cleanup. The lease can be reclaimed later.
    if ($scfg->{disable}) {
        succeeds($deactivate);
    } else {
        only_warn_for_saved_memory($storeid, $volname, $deactivate);
    }
    return 1;
}

1;
