# SPDX-License-Identifier: GPL-2.0-or-later
package PVE::API2::LXC;

# Stands in for the API of containers, of which the HA manager needs one function at its start.

use strict;
use warnings;

sub ha_migrate_json_properties { return {} }

1;
