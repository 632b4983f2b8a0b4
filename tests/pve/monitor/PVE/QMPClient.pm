# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for the monitor client of qemu-server 9. It talks to a real QEMU below STORAGED_ROOT.
package PVE::QMPClient;

use strict;
use warnings;

use IO::Socket::UNIX;
use JSON ();

sub new {
    my ($class) = @_;
    return bless {}, $class;
}

# Like the original, this returns QEMU's refusal as the member "error", and dies if QEMU does not answer.
sub cmd {
    my (undef, $peer, $cmd) = @_;
    my ($path) = (($ENV{STORAGED_ROOT} // '') . "/run/qemu-server/$peer->{id}.qmp") =~ /\A(.*)\z/s;
    my $socket = IO::Socket::UNIX->new(Peer => $path) or die "VM $peer->{id} not running\n";
    my $json   = JSON->new;

    print {$socket} $json->encode({ execute => 'qmp_capabilities' }), $json->encode({ %$cmd, id => 'stand-in' });
    while (my $line = <$socket>) {
        my $reply = $json->decode($line);

        return $reply->{return} // { error => $reply->{error} } if $reply->{id};
    }
    die "VM $peer->{id} qmp command '$cmd->{execute}' failed - client closed connection\n";
}

1;
