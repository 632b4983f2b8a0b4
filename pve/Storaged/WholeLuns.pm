# SPDX-License-Identifier: GPL-2.0-or-later
# Keeps Proxmox VE from giving a guest the LUN that holds a storage's volume group. The guest would overwrite all its disks.
package Storaged::WholeLuns;

use strict;
use warnings;

use List::Util qw(any first);

use Storaged::Client qw(query);

# Returns the LUNs that hold the volume group of a storage. There are none if storaged does not answer.
sub luns_of_groups {
    my %is_group = map { $_->{vgname} ? ($_->{vgname} => 1) : () } values PVE::Storage::config()->{ids}->%*;

    return if !%is_group;
    return grep { $_->{vg} && $is_group{ $_->{vg} } } @{ query(list => '/nodes/localhost/luns') // [] };
}

# A volume is named after a link in /dev/disk/by-id, such as 0.0.1.scsi-WWID.
sub is_named_by {
    my ($lun, $volume) = @_;
    return any { $volume =~ /[.-]\Q$_\E\z/ } $lun->{wwid}, @{ $lun->{names} // [] };
}

# Proxmox VE also activates the LUN as the base of the group's storage.
sub is_activating_base {
    my $depth = 0;

    while (my $function = (caller $depth++)[3]) {
        return 1 if $function eq 'PVE::Storage::activate_storage';
    }
    return 0;
}

sub methods {
    my ($builtin) = @_;

    return (
        list_volumes => sub {
            my (undef, @arguments) = @_;
            my $volumes = $builtin->list_volumes(@arguments);
            my @luns    = luns_of_groups();

            return [
                grep {
                    my $volid = $_->{volid};
                    !any { is_named_by($_, $volid) } @luns
                } @$volumes
            ];
        },
        activate_volume => sub {
            my (undef, $storeid, $scfg, $volname, @more) = @_;
            my $lun = is_activating_base() ? undef : first { is_named_by($_, $volname) } luns_of_groups();

            die "'$storeid:$volname' holds the volume group '$lun->{vg}', so it can't be a guest's disk\n" if $lun;
            return $builtin->activate_volume($storeid, $scfg, $volname, @more);
        },
    );
}

1;
