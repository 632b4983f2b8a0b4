# SPDX-License-Identifier: GPL-2.0-or-later
#
# Tells what a volume is, by its name. $builtin is Proxmox VE's class for the storage's type.
package Storaged::VolumeName;

use strict;
use warnings;

use Exporter qw(import);

our @EXPORT_OK = qw(format_of guest_volume_type is_chain is_disk is_qcow2_on_lvm is_saved_memory);

# A volume is a guest's disk unless it is known to be something else. Proxmox VE renames the types of disks now and then.
sub is_disk {
    my ($builtin, $volname) = @_;
    my ($type) = $builtin->parse_volname($volname);

    return $type !~ /\A(?:iso|vztmpl|backup|snippets|import)\z/x;
}

sub format_of {
    my ($builtin, $volname) = @_;
    return ($builtin->parse_volname($volname))[6] // '';
}

# Tells whether the snapshots of the volume are images of their own, which form a chain.
sub is_chain {
    my ($builtin, $scfg, $volname) = @_;
    return ($scfg->{'snapshot-as-volume-chain'} || $scfg->{vgname}) && format_of($builtin, $volname) eq 'qcow2';
}

# Only such a volume can be a thin disk.
sub is_qcow2_on_lvm {
    my ($scfg, $volname) = @_;
    return $scfg->{vgname} && $volname =~ /\.qcow2\z/;
}

# Tells whether the volume has the memory of a hibernated guest or of a snapshot. Takes a volume's name or id.
sub is_saved_memory {
    my ($volume) = @_;
    return scalar $volume =~ m{(?:\A|[:/])vm-\d+-state-[^/]+\z};
}

# Returns the type that this Proxmox VE gives to a guest's disk, for the names that only the plugin can parse.
sub guest_volume_type {
    my ($class, $format) = @_;
    return $class->can('guest_volume_vtype') ? $class->guest_volume_vtype($format) : 'images';
}

1;
