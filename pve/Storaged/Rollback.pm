# SPDX-License-Identifier: GPL-2.0-or-later
#
# Keeps a guest from starting with only some of its disks rolled back.
#
# Proxmox VE asks for each disk whether the rollback is possible, and then rolls one disk after another back. If the node
# dies in between, HA removes the guest's lock and starts it. So all disks are announced to storaged before the first one
# changes, and storaged finishes the rollback in that case.
package Storaged::Rollback;

use strict;
use warnings;

use List::Util qw(any);

use Storaged::Client qw(announce data_of);

my $HTTP_SERVER_ERROR = 500;

# By the snapshot's name: the volumes that this process has asked about, each as its storage and name.
my %asked;

sub is_same {
    my ($one, $other) = @_;
    return $one->[0] eq $other->[0] && $one->[1] eq $other->[1];
}

sub note_question {
    my ($storeid, $volname, $snapname) = @_;
    my $volume = [ $storeid, $volname ];

    push $asked{$snapname}->@*, $volume if !any { is_same($_, $volume) } ($asked{$snapname} // [])->@*;
    return;
}

sub withdraw {
    my ($snapname, @volumes) = @_;

    announce(@$_, 'no-rollback', $snapname) for reverse @volumes;
    return;
}

# Runs $code, which rolls the volume back and returns storaged's reply. Returns that reply.
sub run {
    my ($storeid, $volname, $snapname, $code) = @_;
    my @volumes = (delete $asked{$snapname} // [])->@*;
    my @new;

    return $code->() if @volumes < 2 || !is_same($volumes[0], [ $storeid, $volname ]);
    for my $volume (@volumes) {
        my $reply = announce(@$volume, rollback => $snapname, last => join ':', $volumes[-1]->@*);

        withdraw($snapname, @new) if $reply->{error};
        return $code->() if $reply->{unsent};
        push @new, $volume if !data_of($reply)->{unfinished};
    }
    my $reply = $code->();

    # A refusal has changed nothing.
    withdraw($snapname, @new) if $reply->{error} && ($reply->{unsent} || $reply->{status} && $reply->{status} < $HTTP_SERVER_ERROR);
    return $reply;
}

1;
