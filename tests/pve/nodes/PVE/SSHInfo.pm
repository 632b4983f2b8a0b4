# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for Proxmox VE's PVE::SSHInfo. Another node is the folder with its name beside STORAGED_ROOT.
package PVE::SSHInfo;

use strict;
use warnings;

sub get_ssh_info {
    my ($node) = @_;

    die "hostname lookup '$node' failed\n" if !PVE::Cluster::was_updated();
    return { name => $node };
}

sub ssh_info_to_command {
    my ($info) = @_;
    return [ 'env', 'STORAGED_ROOT=' . $ENV{STORAGED_ROOT} =~ s{[^/]+\z}{$info->{name}}r, 'sh', '-c' ];
}

1;
