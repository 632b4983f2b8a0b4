# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for the functions with which qemu-server 9 sends commands to a guest.
package PVE::QemuServer::Monitor;

use strict;
use warnings;

use PVE::QMPClient;

sub mon_cmd {
    my ($vmid, $execute, %arguments) = @_;
    my $timeout = delete $arguments{timeout};
    my $peer    = { type => 'qmp', id => $vmid };
    my $result  = PVE::QMPClient->new->cmd($peer, { execute => $execute, arguments => \%arguments }, $timeout);

    die "VM $vmid qmp command '$execute' failed - $result->{error}{desc}\n" if ref $result eq 'HASH' && $result->{error};
    return $result;
}

1;
