# SPDX-License-Identifier: GPL-2.0-or-later
#
# Records the switch that ends the deletion of a running guest's only snapshot.
#
# QEMU merges the top image into that snapshot, and then writes only to the snapshot. Until MergeEnd has dropped the top
# image, the volume's name leads to old data. So the guest is paused for the switch, until storaged has recorded it.
package Storaged::MergeSwitch;

use strict;
use warnings;

use File::Basename qw(basename);
use List::Util qw(any);
use Time::HiRes qw(sleep);

use Storaged::Client qw(announce data_of);
use Storaged::JobCompletion;
use Storaged::Node qw(now succeeds);
use Storaged::Reopening;

my $SWITCH_SECONDS = 600;
my $POLL_SECONDS   = 0.005;

# Continues a guest whose switch could not be recorded.
my $continue_later;

sub await_end_of_job {
    my ($job, $ask) = @_;
    my $end = now() + $SWITCH_SECONDS;

    while (any { $_->{device} eq $job && $_->{status} ne 'concluded' } $ask->('query-block-jobs')->@*) {
        die "QEMU's job '$job' hangs: check the storage\n" if now() >= $end;
        sleep $POLL_SECONDS;
    }
    return;
}

# A job that has failed may vanish without a trace, so the drives are asked for their images. Returns 'merged' or 'failed'.
sub find_result {
    my ($ask, $chain) = @_;
    my ($top, $base) = map { '/' . basename($chain->{$_}{file}) } 'current', $chain->{current}{parent};
    my @files = map { $_->{inserted}{file} // '' } $ask->('query-block')->@*;

    return (any { index($_, $base) >= 0 && index($_, $top) < 0 } @files) ? 'merged' : 'failed';
}

sub complete_merge {
    my ($volume, $chain, $call) = @_;
    my $report = sub { return announce(@$volume, $_[0], $chain->{current}{parent}) };
    my $vmid   = Storaged::Reopening::guest_of($call->{peer});
    my $check  = $report->(defined $vmid ? 'check' : 'merging'); # a storage daemon can't be paused

    Storaged::JobCompletion::set_handler(undef);
    data_of($check) if !$check->{unsent}; # Proxmox VE then cancels the job
    return $call->{send}->() if $check->{unsent} || !defined $vmid;

    my $continue = Storaged::Reopening::pause_guest($vmid);
    my $result;

    if (!eval { $result = $call->{send}->(); 1 } || $result->{error}) {
        my $error = $@;

        succeeds($continue) if $continue;
        die $error          if $error; ## no critic (RequireCarping)
        return $result;
    }
    my $step  = succeeds(sub { await_end_of_job($call->{job}, $call->{ask}); find_result($call->{ask}, $chain) });
    my $reply = ($step // '') eq 'failed' ? {} : $report->($step // 'merging');

    if ($reply->{error}) {
        warn "$reply->{error}\nThe guest stays paused until its old image is dropped\n";
        $continue_later = $continue;
    } elsif ($continue) {
        succeeds($continue);
    }
    return $result;
}

# Call this before QEMU begins to merge. $chain is the result of the method volume_snapshot_info.
sub prepare {
    my ($storeid, $volname, $chain) = @_;
    my $snapname = $chain->{current}{parent};

    return if !defined $snapname || $chain->{$snapname}{parent}; # Proxmox VE commits only into the oldest snapshot
    if (Storaged::JobCompletion::is_possible()) {
        Storaged::JobCompletion::set_handler(sub { return complete_merge([ $storeid, $volname ], $chain, @_) });
        return;
    }
    my $reply = announce($storeid, $volname, merging => $snapname);

    data_of($reply) if !$reply->{unsent};
    return;
}

# Call this once the volume's name leads to the guest's data again.
sub finish {
    my $continue = $continue_later // return;

    undef $continue_later;
    succeeds($continue);
    return;
}

1;
