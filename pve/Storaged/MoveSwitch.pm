# SPDX-License-Identifier: GPL-2.0-or-later
#
# Leaves the switch to storaged if storaged has started this `qm disk move`. storaged pauses the guest, switches it, and
# writes its configuration. storaged/modules/move/qm-handshake.h describes the files by which the two sides talk.
package Storaged::MoveSwitch;

use strict;
use warnings;

use Time::HiRes qw(sleep);

use Storaged::JobCompletion;
use Storaged::Node qw(now);

my $PATIENCE_SECONDS = 300; # for a storaged that is not running
my $POLL_SECONDS     = 0.02;

sub create_file {
    my ($path) = @_;

    open(my $file, '>', $path) or die "can't create $path: $!\n";
    close $file;
    return;
}

sub await_switch {
    my ($prefix) = @_;
    my $end = now() + $PATIENCE_SECONDS;

    create_file("$prefix.waiting");
    while (!-e "$prefix.switched") {
        die "storaged has cancelled the move\n" if -e "$prefix.cancelled";
        die "storaged does not answer\n"        if now() >= $end && unlink "$prefix.waiting";
        sleep $POLL_SECONDS;
    }
    Storaged::JobCompletion::treat_as_finished();
    return {};
}

sub check_in {
    my ($prefix) = @_;

    return create_file("$prefix.unguarded") if !Storaged::JobCompletion::is_possible();
    Storaged::JobCompletion::set_handler(sub { return await_switch($prefix) });
    return create_file("$prefix.guarded");
}

my $unannounced_prefix;

# Proxmox VE loads the plugin while it is still loading its other modules, so the check-in waits until qm runs.
sub check_in_once {
    check_in($unannounced_prefix) if defined $unannounced_prefix;
    undef $unannounced_prefix;
    return;
}

{
    no warnings qw(void); ## no critic (ProhibitNoWarnings)
    INIT { check_in_once() }
}

# The variable is removed, so that the programs that qm starts don't take part.
($unannounced_prefix) = (delete $ENV{STORAGED_MOVE} // '') =~ m{\A(/.*)\z} if $< == $>;
check_in_once() if ${^GLOBAL_PHASE} ne 'START';

1;
