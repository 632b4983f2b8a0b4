# SPDX-License-Identifier: GPL-2.0-or-later
#
# Intercepts the command with which Proxmox VE switches a running guest to the target of a block job.
#
# From that command on, the guest writes only to the target. Proxmox VE records that a second or two later. If the node
# dies in between, HA starts the guest on the old image. MoveSwitch and MergeSwitch close that gap.
package Storaged::JobCompletion;

use strict;
use warnings;

use Storaged::Internals;

my ($is_wrapped, $handler, $ignores_errors);

# Tells whether this process has loaded a version of Proxmox VE's monitor client whose commands can be intercepted.
sub is_possible {
    return Storaged::Internals::glob_of('monitor_client') && !Storaged::Internals::mismatch('monitor_client');
}

sub run_command {
    my ($original, $client, $peer, $command, @more) = @_;
    my $name = $command->{execute} // '';

    if ($handler && $name =~ /\A(?:block-)?job-complete\z/) {
        # A client keeps the error of its last command, so each further command gets a new one.
        my $ask = sub {
            my ($execute, %arguments) = @_;
            my $result = ref($client)->new->$original($peer, { execute => $execute, arguments => \%arguments }, 600);

            die "QEMU refuses '$execute': $result->{error}{desc}\n" if ref $result eq 'HASH' && $result->{error};
            return $result;
        };
        my $job = $command->{arguments}{id} // $command->{arguments}{device};

        my $send = sub { return $client->$original($peer, $command, @more) };

        return $handler->({ job => $job, peer => $peer, ask => $ask, send => $send });
    }
    return $client->$original($peer, $command, @more) if !$ignores_errors || $name ne 'query-block-jobs';
    return eval { $client->$original($peer, $command, @more) } // [];
}

# From now on, $code runs in place of that command, and returns its result. Undef ends this. $code gets a hash:
#   job   the id of the block job
#   peer  the QEMU, as Proxmox VE describes it
#   ask   a function that sends any command to that QEMU
#   send  a function that sends the intercepted command
sub set_handler {
    my ($code) = @_;

    $handler = $code;
    return if $is_wrapped || !$code;
    my $glob     = Storaged::Internals::glob_of('monitor_client');
    my $original = *{$glob}{CODE};

    no warnings qw(redefine); ## no critic (ProhibitNoWarnings)
    *$glob      = sub { return run_command($original, @_) };
    $is_wrapped = 1;
    return;
}

# From now on, the job counts as finished if QEMU does not answer. After an error, Proxmox VE would delete the target.
sub treat_as_finished {
    $ignores_errors = 1;
    return;
}

1;
