# SPDX-License-Identifier: GPL-2.0-or-later
#
# Finishes the deletion of a running guest's snapshot, after QEMU has merged two images of the chain.
#
# The outdated image must be removed, and the other one renamed, or the next start would open old data. So these steps
# are repeated, and taken without storaged where that is safe.
package Storaged::MergeEnd;

use strict;
use warnings;

use Storaged::Chain qw(chain_info);
use Storaged::Client qw(try_change);
use Storaged::Leases;
use Storaged::MergeSwitch;
use Storaged::Node qw(now succeeds);
use Storaged::Reopening;

my $HTTP_CONFLICT = 409;

# Takes a step. It is repeated while storaged, the lock or quorum is missing, and once after any other refusal. %$step has:
#   params    of the request
#   insists   the step is also repeated while something else is in the way, such as a lost node's unfinished change
#   unsent    Proxmox VE's own code for the step; only safe while storaged has got no request
#   on_files  the step without a lock; safe even if storaged takes it at the same time. Returns true if it is done
#   danger    what the user must know while the step is not done
sub step_after_merge {
    my ($builtin, $scfg, $storeid, $volname, $step) = @_;
    my $end = now() + Storaged::Client::seconds_for('merged');
    my ($reply, $is_sent, $tries, $refusals);

    while (1) {
        $reply = try_change(POST => 'chain', $storeid, $volname, $step->{params}->%*);
        $is_sent ||= !$reply->{unsent};
        return 1 if !$reply->{error};
        return 1 if !$is_sent     && succeeds(sub { $step->{unsent}->(); 1 });
        return 1 if $scfg->{path} && succeeds($step->{on_files});

        my $is_refusal = $reply->{status} !~ /^(?:0|503|504)$/;
        my $may_pass   = $step->{insists} && $reply->{status} == $HTTP_CONFLICT;

        last if now() >= $end || ($is_refusal && $refusals++ && !$may_pass);
        warn "$reply->{error}\n$step->{danger}\nTrying again\n" if !$tries++;
        if ($is_refusal && $refusals == 1) { # the lease may be missing
            succeeds(sub { Storaged::Leases::activate_volume($builtin, $storeid, $scfg, $volname) });
        }
        sleep 1;
    }
    die "$reply->{error}\n$step->{danger}\n";
}

sub inode_of {
    my ($path) = @_;
    return (stat $path)[1] // 0;
}

# Puts the merged image in the place of the overlay. Unlike an unlink, this rename can't hit the guest's data if storaged
# is faster: the source of the rename is then gone.
sub drop_overlay_file {
    my ($builtin, $scfg, $storeid, $volname, $inode) = @_;
    my $path    = $builtin->filesystem_path($scfg, $volname, 'current');
    my $is_done = sub { return $inode && inode_of($path) && inode_of($path) != $inode };

    return 1 if $is_done->();
    return 0 if $scfg->{type} eq 'cifs'; # the rename would fail, and delete an overlay that is open
    my $info = chain_info($builtin, $scfg, $storeid, $volname);
    my $base = $info->{ $info->{current}{parent} // '' };

    # Proxmox VE only commits into the oldest snapshot.
    return 1 if $base && !$base->{parent} && inode_of($path) == $inode && rename $base->{file}, $path;
    return $is_done->();
}

sub drop_snapshot_file {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;
    my $path = $builtin->filesystem_path($scfg, $volname, $snapname);
    my $info = chain_info($builtin, $scfg, $storeid, $volname);

    return $info->{current} && !$info->{$snapname} && (unlink $path or $!{ENOENT});
}

# Removes the image whose data QEMU has merged into another one.
sub drop_merged {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = my @image = @_;
    my $path = $builtin->filesystem_path($scfg, $volname, $snapname);
    my %step = (
        params   => { step => 'drop', snapname => $snapname },
        unsent   => sub { $builtin->volume_snapshot_delete($scfg, $storeid, $volname, $snapname, 1) },
        on_files => sub { drop_snapshot_file(@image) },
        danger   => "QEMU has merged snapshot '$snapname' of '$storeid:$volname', but its image '$path' is left. The"
            . ' disk is intact. Do not roll back to this snapshot, or to the one that was being deleted',
    );

    if ($snapname eq 'current') {
        my $inode = inode_of($path);

        $step{insists}  = $scfg->{vgname};
        $step{on_files} = sub { drop_overlay_file($builtin, $scfg, $storeid, $volname, $inode) };
        $step{danger}   = "DANGER: the guest now writes to the snapshot of '$storeid:$volname', and its next start or"
            . " migration may get OLD DATA from '$path'. Before that, if the snapshot's image still exists, remove"
            . " '$path' and give that image its name (mv, or lvremove and lvrename). Do not delete the snapshot again";
    }
    step_after_merge($builtin, $scfg, $storeid, $volname, \%step);
    Storaged::MergeSwitch::finish();
    return 1;
}

sub rename_snapshot {
    my ($builtin, $scfg, $storeid, $volname, $from, $to) = @_;
    my ($old, $new) = map { scalar $builtin->filesystem_path($scfg, $volname, $_) } $from, $to;
    my $is_done = sub { return !-e $old && -e $new }; # storaged renames to 'current' together with the drop
    my $rename  = sub { $builtin->rename_snapshot($scfg, $storeid, $volname, $from, $to) };
    my %step    = (
        params   => { step => 'rename', snapname => $from, target => $to },
        unsent   => sub { $is_done->() || $builtin->cluster_lock_storage($storeid, $scfg->{shared}, undef, $rename) },
        on_files => sub { $is_done->() || $rename->(); $is_done->() },
        danger   => "'$storeid:$volname' lacks its image '$to'. If '$old' still exists, rename it to '$new'"
            . ($to eq 'current' ? '' : ", and run 'qemu-img rebase -u' on the image above once the guest is stopped"),
    );

    Storaged::Reopening::pause_for_next_reopening() if $to eq 'current';
    return 1                                        if $scfg->{path} && $is_done->();
    return step_after_merge($builtin, $scfg, $storeid, $volname, \%step);
}

1;
