# SPDX-License-Identifier: GPL-2.0-or-later
#
# The type that Proxmox VE 9 has dropped: a directory on a GlusterFS volume that storaged mounts.
# The name of the class tells Proxmox VE that the type is not built in, so that it generates a dialog.
package PVE::Storage::Custom::Storaged::Glusterfs;

use strict;
use warnings;

use Storaged::Properties;

sub derive_from {
    our @ISA = @_; ## no critic (ProhibitExplicitISA RequireArgUnpacking)
    return __PACKAGE__;
}

sub type { return 'glusterfs' }

# Storaged::Properties defines the properties, and adds the optional ones.
sub properties { return {} }

# A build without storaged's plugin for this type defines none, and Proxmox VE does not start if a type uses such a name.
sub options {
    return { map { $_ => { fixed => 1 } } grep { Storaged::Properties::is_added(type(), $_) } qw(path volume) };
}

sub plugindata {
    my ($class) = @_;
    my @contents = qw(backup images import iso snippets vztmpl);

    push @contents, qw(vm-vol vm-state) if $class->can('guest_volume_vtype');
    return {
        content                => [ +{ map { $_ => 1 } @contents }, { images => 1 } ],
        format                 => [ +{ map { $_ => 1 } qw(raw qcow2 vmdk) }, 'raw' ],
        'sensitive-properties' => {},
    };
}

sub check_config {
    my ($class, $storeid, $config, $is_new, @more) = @_;

    $config->{path} //= "/mnt/pve/$storeid" if $is_new;
    return $class->SUPER::check_config($storeid, $config, $is_new, @more);
}

# Without the mount, disks would be created on the node's root file system.
sub activate_storage {
    my ($class, $storeid, $scfg, @more) = @_;

    open(my $table, '<', '/proc/self/mounts') or die "can't read the mount table: $!\n";
    my @mounts = grep { m{\A \S+ :/? \Q$scfg->{volume}\E (?:\.\w+)? \s \Q$scfg->{path}\E \s fuse\.glusterfs \s}x } <$table>;
    close $table;
    die "storage '$storeid' is not mounted: install storaged-glusterfs, and see 'storagectl status'\n" if !@mounts;
    return $class->SUPER::activate_storage($storeid, $scfg, @more);
}

1;
