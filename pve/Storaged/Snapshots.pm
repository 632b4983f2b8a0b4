# SPDX-License-Identifier: GPL-2.0-or-later
#
# The methods of a managed storage that take, delete and roll back snapshots.
package Storaged::Snapshots;

use strict;
use warnings;

use File::Temp qw(tempfile);

use Storaged::Chain qw(chain_info chain_step thin_snapshots);
use Storaged::Client qw(change data_of is_refused must_change route try_change);
use Storaged::Internals;
use Storaged::Leases;
use Storaged::MergeEnd;
use Storaged::MergeStart;
use Storaged::Node qw(succeeds);
use Storaged::Reopening;
use Storaged::Rollback;
use Storaged::VolumeName qw(is_chain);

my $EMPTY_OVERLAY_BYTES = 512 * 1024;
my $HTTP_NOT_FOUND      = 404;

# Takes a snapshot or rolls back, and returns the reply. On LVM, both put a new logical volume on top of the chain. As with
# the built-in type, the new one is active if the old one was.
sub replace_top {
    my ($verb, $builtin, $scfg, $storeid, $volname, $snapname) = @_;
    my $was_active = $scfg->{vgname} && -b $builtin->filesystem_path($scfg, $volname);
    my $reply      = try_change(POST => $verb, $storeid, $volname, snapname => $snapname);

    succeeds(sub { must_change(POST => 'activate', $storeid, $volname) }) if $was_active && !$reply->{error};
    return $reply;
}

# Adds an image to the chain of a running guest. QEMU switches to the new image afterwards.
sub add_to_running_chain {
    my ($storeid, $volname, $snapname) = @_;

    Storaged::Reopening::check_internals("take a snapshot of '$storeid:$volname' under its running guest");
    chain_step($storeid, $volname, add => $snapname);
    Storaged::Reopening::pause_for_next_reopening();
    return undef;
}

sub volume_snapshot {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;

    # For a guest that is known to run, the attempt below would only leave a failed task.
    return add_to_running_chain($storeid, $volname, $snapname) if Storaged::Internals::is_running('snapshot_creation');
    my $reply = replace_top(snapshot => $builtin, $scfg, $storeid, $volname, $snapname);

    if (is_refused($reply, 'VOLUME_IN_USE') && is_chain($builtin, $scfg, $volname)) {
        return add_to_running_chain($storeid, $volname, $snapname);
    }
    return data_of($reply);
}

sub delete_from_other_branch {
    my ($storeid, $volname, $snapname) = @_;

    must_change(POST => 'prepare-merge', $storeid, $volname, snapname => $snapname);
    my $reply = try_change(POST => 'chain', $storeid, $volname, step => 'drop', snapname => $snapname);

    # That step needs a running guest, but the guest may have stopped meanwhile.
    data_of($reply) if $reply->{error} && try_change(DELETE => 'snapshot', $storeid, $volname, snapname => $snapname)->{error};
    return undef;
}

sub volume_snapshot_delete {
    my ($builtin, $scfg, $storeid, $volname, $snapname, $running) = @_;
    my $is_chain = is_chain($builtin, $scfg, $volname);

    return delete_from_other_branch($storeid, $volname, $snapname)
        if Storaged::MergeStart::is_on_other_branch($storeid, $volname, $snapname);
    return Storaged::MergeEnd::drop_merged($builtin, $scfg, $storeid, $volname, $snapname) if $running && $is_chain;
    return 1 if $running && $scfg->{path}; # QEMU has deleted the snapshot inside the file
    Storaged::Leases::unmap_for_container($builtin, $storeid, $scfg, $volname, $snapname);

    # With the lease, storaged needs no lock while it merges. If the lease is refused, the deletion reports the reason.
    my $is_leased = $is_chain && !try_change(POST => 'activate', $storeid, $volname)->{error};
    my $reply     = try_change(DELETE => 'snapshot', $storeid, $volname, snapname => $snapname);

    succeeds(sub { Storaged::Leases::deactivate_volume($builtin, $storeid, $scfg, $volname) })
        if $is_leased && !is_refused($reply, 'VOLUME_IN_USE');
    return data_of($reply);
}

sub volume_snapshot_rollback {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;

    Storaged::Leases::unmap_for_change($builtin, $storeid, $scfg, $volname);
    my $roll_back = sub { return replace_top(rollback => $builtin, $scfg, $storeid, $volname, $snapname) };

    return data_of(Storaged::Rollback::run($storeid, $volname, $snapname, $roll_back));
}

# Only a write can tell whether there is room: the status leaves out root's reserve, and knows no quota.
sub lacks_room_for_overlay {
    my ($image) = @_;
    my ($dir)   = $image =~ m{\A(.*)/}s;
    local $@ = undef;
    my $file       = eval { tempfile(DIR => $dir) } // return 0; # has no name
    my $is_written = print {$file} 'x' x $EMPTY_OVERLAY_BYTES;

    return !(close($file) && $is_written) && ($!{ENOSPC} || $!{EDQUOT});
}

# Has storaged refuse the rollback now, if at all, because Proxmox VE stops and locks the guest next.
# During an upgrade, storaged may not have the route yet.
sub prepare_rollback {
    my ($storeid, $volname) = @_;
    my $reply = change(change => POST => route($storeid, 'prepare-rollback'), volume => "$storeid:$volname");

    data_of($reply) if $reply->{status} != $HTTP_NOT_FOUND;
    return;
}

# To read a chain, Proxmox VE's own code would activate it without a lease.
sub volume_rollback_is_possible {
    my ($builtin, $scfg, $storeid, $volname, $snapname, $blockers) = @_;

    prepare_rollback($storeid, $volname) if !Storaged::Internals::is_running('rollback');
    Storaged::Rollback::note_question($storeid, $volname, $snapname);
    return $builtin->volume_rollback_is_possible($scfg, $storeid, $volname, $snapname, $blockers)
        if !is_chain($builtin, $scfg, $volname);
    if (my $snapshot = thin_snapshots($scfg, $storeid, $volname)->{$snapname}) {
        die "can't roll back '$storeid:$volname' to '$snapname': its deletion has begun\n" if $snapshot->{deleting};
        return 1;
    }
    my $info = chain_info($builtin, $scfg, $storeid, $volname);
    my @newer;

    die "volume '$storeid:$volname' has no snapshot '$snapname'\n" if !$info->{$snapname};
    for (my $name = $info->{$snapname}{child}; $name && $name ne 'current'; $name = $info->{$name}{child}) {
        push @newer, $name;
    }
    push @$blockers, @newer if $blockers;
    die "can't roll back '$storeid:$volname' to '$snapname': delete the newer snapshots first (@newer)\n" if @newer;

    # storaged makes the new overlay before it drops the old one. By then the guest is stopped, and would stay locked.
    die "can't roll back '$storeid:$volname' to '$snapname': the storage is full; free 1 MiB first\n"
        if $scfg->{path} && lacks_room_for_overlay($info->{current}{file});
    return 1;
}

1;
