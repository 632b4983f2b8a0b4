# SPDX-License-Identifier: GPL-2.0-or-later
package PVE::RS::Notify;

# Stands in for the Rust binding that sends notifications. It drops them.

use strict;
use warnings;

sub enqueue { return }

1;
