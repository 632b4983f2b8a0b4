# SPDX-License-Identifier: GPL-2.0-or-later
#
# The plugin that makes Proxmox VE ask storaged. docs/dev/proxmox-plugin.md lists its modules.
#
# Storages keep their type and id: the plugin puts a subclass in the place of each built-in type that storaged serves.
# The subclass behaves like the original unless the storage is managed. It only translates calls; storaged decides who
# may have a volume.
#
# Proxmox VE loads this class. It is also the type `multipath`: LUNs as they are, mostly as the base of a volume group.
package PVE::Storage::Custom::StoragedPlugin;

use strict;
use warnings;

use File::Basename qw(dirname);
use List::Util qw(max min);

# The modules are in a folder beside this file, because Proxmox VE takes each file in its own folder for a plugin.
BEGIN {
    local @INC = (dirname(__FILE__), @INC);
    require Storaged::Registry;
}

use parent 'PVE::Storage::Plugin';

our $VERSION = '0.7.0';

my $NEWEST_API = 17;

# Returns the newest version that the plugin knows and that this Proxmox VE accepts. If Proxmox VE accepts only later
# ones, the plugin claims the oldest of those: a plugin that is not loaded would leave all guests without leases, and
# pve-check tests whether the plugin really works.
sub api {
    my $newest = PVE::Storage::APIVER();
    my $oldest = PVE::Storage->can('APIAGE') ? $newest - PVE::Storage::APIAGE() : 0;

    return max($oldest, min($newest, $NEWEST_API));
}

sub register {
    my ($class) = @_;
    return Storaged::Registry::install($class);
}

# After a failure, Proxmox VE removes the type of this name. That must not hit a type multipath that is not the plugin's.
sub type {
    my $registered = PVE::Storage::Plugin->private()->{plugins}{multipath};
    return !$registered || $registered->isa(__PACKAGE__) ? 'multipath' : 'storaged-multipath';
}

# Storaged::Properties adds them.
sub properties { return {} }
sub options    { return {} }

sub plugindata {
    return {
        content                => [ { images => 1, none => 1 }, { none => 1 } ],
        select_existing        => 1,
        'sensitive-properties' => {},
    };
}

sub parse_volname {
    my ($class, $volname) = @_;
    my ($wwid) = $volname =~ /\A(\w[\w.:-]*)\z/a or die "invalid volume name '$volname': use the LUN's WWID\n";

    return (Storaged::VolumeName::guest_volume_type($class, 'raw'), $wwid, undef, undef, undef, undef, 'raw');
}

sub filesystem_path {
    my ($class, undef, $volname) = @_;
    my ($type, $wwid) = $class->parse_volname($volname);
    my $path = "/dev/disk/by-id/dm-uuid-mpath-$wwid";

    return wantarray ? ($path, undef, $type) : $path;
}

sub activate_storage { return 1 }
sub alloc_image      { die "LUNs are created on the array\n" }
sub free_image       { die "remove a LUN with 'storagectl lun remove'\n" }

sub volume_has_feature {
    my (undef, undef, $feature, undef, undef, $snapname) = @_;
    return $feature eq 'copy' && !$snapname ? 1 : undef;
}

sub status {
    my (undef, $storeid, undef, $cache) = @_;
    my $row = Storaged::Status::status_row($storeid, $cache) // {};

    return map { $row->{$_} // 0 } qw(total avail used active);
}

sub list_images {
    my (undef, $storeid, undef, $vmid, $vollist) = @_;

    return [] if $vmid && !$vollist; # LUNs belong to no guest
    return Storaged::Status::images($storeid, undef, $vollist)
        // die "storage '$storeid': its LUNs can't be listed without storaged\n";
}

# The inherited method looks up the guest of each volume.
sub list_volumes {
    my ($class, $storeid, $scfg, $vmid, $contents) = @_;
    return (grep { $_ eq 'images' } @$contents) ? $class->list_images($storeid, $scfg, $vmid) : [];
}

sub volume_size_info {
    my ($class, undef, undef, $volname) = @_;
    my $path = $class->filesystem_path(undef, $volname);

    open(my $device, '<', $path) or die "can't open '$path': $!\n";
    my ($size) = (sysseek($device, 0, 2) // die "can't get the size of '$path': $!\n") =~ /^(\d+)/;
    close $device;
    return wantarray ? ($size, 'raw', 0, undef) : $size;
}

1;
