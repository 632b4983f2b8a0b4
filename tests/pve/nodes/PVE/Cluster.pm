# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for Proxmox VE's PVE::Cluster, which knows the other nodes' addresses only after cfs_update().
package PVE::Cluster;

use strict;
use warnings;

my $was_updated;

sub cfs_update  { return $was_updated = 1 }
sub was_updated { return $was_updated }

1;
