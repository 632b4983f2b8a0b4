# SPDX-License-Identifier: GPL-2.0-or-later
#
# Pauses a guest while Proxmox VE reopens its top image.
#
# Once the top image has another name, Proxmox VE opens it a second time, and then closes the first. What the guest
# allocates in between is lost. The guest is running at that moment if its memory was saved, or if its only snapshot was deleted.
package Storaged::Reopening;

use strict;
use warnings;

use Storaged::Internals;
use Storaged::Node qw(succeeds);

my $PAUSE_SECONDS = 600; # a pause flushes all disks

# Refuses an operation whose reopening could not be protected.
sub check_internals {
    my ($operation) = @_;

    Storaged::Internals::require_match($operation, qw(image_reopening monitor_command));
    return;
}

# Pauses the guest. Returns the code that continues it, or undef if there is nothing to undo.
# savevm-start also keeps storaged from resuming the guest. It fails during a snapshot, where it is in effect already.
sub pause_guest {
    my ($vmid) = @_;
    my $ask    = sub { return Storaged::Internals::call(monitor_command => $vmid, $_[0], timeout => $PAUSE_SECONDS) };
    my $status = $ask->('query-status')->{status};

    return undef if $status ne 'running' && $status ne 'io-error';
    if (eval { $ask->('savevm-start'); 1 }) {
        return sub { $ask->('savevm-end') };
    }
    return undef if $status ne 'running';
    succeeds(sub { $ask->('stop') });
    return sub { $ask->('cont') if $ask->('query-status')->{status} eq 'paused' };
}

# Returns the guest whose QEMU has the image, or undef if a storage daemon has it. Older releases pass the guest's id.
sub guest_of {
    my ($peer) = @_;

    return $peer if !ref $peer;
    return $peer->{type} eq 'qmp' ? $peer->{id} : undef;
}

# Wraps Proxmox VE's function for one call.
sub pause_for_next_reopening {
    my $glob = Storaged::Internals::glob_of('image_reopening') // return;

    return if Storaged::Internals::mismatch('image_reopening');
    my $reopen = *{$glob}{CODE};

    no warnings qw(redefine); ## no critic (ProhibitNoWarnings)
    *$glob = sub {
        my (undef, $peer) = my @arguments = @_;
        my $vmid = guest_of($peer);

        *$glob = $reopen;
        my $continue = $vmid && succeeds(sub { pause_guest($vmid) });
        my $error    = eval { $reopen->(@arguments); 1 } ? undef : $@;

        succeeds($continue) if $continue;
        die $error          if $error; ## no critic (RequireCarping)
        return;
    };
    return;
}

1;
