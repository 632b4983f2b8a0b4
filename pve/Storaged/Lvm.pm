# SPDX-License-Identifier: GPL-2.0-or-later
#
# Extends the built-in type lvm by thin disks, templates and linked clones. These methods serve every storage of the type,
# managed or not.
package Storaged::Lvm;

use strict;
use warnings;

use Storaged::Definitions;
use Storaged::Switch qw(is_managed switch_path);
use Storaged::ThinDrives;
use Storaged::VolumeName qw(guest_volume_type);

my $FIRST_API_WITH_CHAINS = 12;

sub derive_from {
    our @ISA = @_; ## no critic (ProhibitExplicitISA RequireArgUnpacking)
    return __PACKAGE__;
}

# Proxmox VE looks at snapshot-as-volume-chain in many places, also to choose the format of a new disk.
sub check_config {
    my ($class, @arguments) = @_;
    my ($storeid, undef, $is_whole) = @arguments;
    my $scfg = $class->SUPER::check_config(@arguments);

    die "storage '$storeid' can only be thin if it is managed: run storagectl manage $storeid\n"
        if $scfg->{thin} && !$is_whole && !is_managed($storeid);
    $scfg->{'snapshot-as-volume-chain'} = 1 if $scfg->{thin} && PVE::Storage::APIVER() >= $FIRST_API_WITH_CHAINS;
    return $scfg;
}

sub on_add_hook {
    my ($class, $storeid, $scfg, @more) = @_;
    my $result = $class->SUPER::on_add_hook($storeid, $scfg, @more);

    Storaged::Definitions::announce($storeid, $scfg);
    return $result;
}

# Activates a volume of a storage that is not managed. LVM skips a thin or protected disk there, and reports no error.
sub activate_volume {
    my ($class, $storeid, $scfg, $volname, @more) = @_;
    my $result = $class->SUPER::activate_volume($storeid, $scfg, $volname, @more);

    return $result if -e "/dev/$scfg->{vgname}/$volname";
    die "'$storeid:$volname' is missing, or a thin disk, which needs: storagectl manage $storeid\n" if $volname =~ /\.qcow2\z/;
    warn "'$storeid:$volname' has no device; if LVM has skipped it, run: storagectl vg protect $scfg->{vgname} --off 1\n";
    return $result;
}

# Also takes the second lock, under which thin disks grow while the storage's lock is busy (modules/thin/extend.c).
sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, @work) = @_;
    my $bypass  = sub { $class->SUPER::cluster_lock_storage("$storeid:bypass", $shared, $timeout, @work) };
    my $is_ours = $shared && -e switch_path($storeid);

    return $class->SUPER::cluster_lock_storage($storeid, $shared, $timeout, $is_ours ? $bypass : @work);
}

sub parse_volname {
    my ($class, $volname) = @_;
    my $rest = qr/(\d+)-[\w.-]+\.qcow2/a;
    my ($base, $basevmid, $name, $vmid) = $volname =~ m{\A(base-$rest)(?:/(vm-$rest))?\z};

    return $class->SUPER::parse_volname($volname) if !$base || PVE::Storage::APIVER() < $FIRST_API_WITH_CHAINS;
    my $type = guest_volume_type($class, 'qcow2');

    return ($type, $name, $vmid,     $base, $basevmid, undef, 'qcow2') if $name;
    return ($type, $base, $basevmid, undef, undef,     1,     'qcow2');
}

# Offers only qcow2 for the copy of a raw disk that can be thin. Proxmox VE then takes that format instead of raw.
sub get_formats {
    my ($class, $scfg, $storeid) = @_;
    my $formats = $class->SUPER::get_formats($scfg, $storeid);

    return $formats if !$scfg->{thin} || !Storaged::ThinDrives::can_become_thin() || !is_managed($storeid);
    return { %$formats, valid => { $formats->{default} => 1 } };
}

# The built-in method would send the top layer of a qcow2 image as the disk's raw data.
sub volume_export {
    my ($class, @arguments) = @_;
    my (undef, $storeid, undef, $volname) = @arguments;

    die "can't export '$storeid:$volname': Proxmox VE would send this qcow2 image as raw data; use storagectl export\n"
        if $volname =~ /\.qcow2\z/ && is_managed($storeid);
    return $class->SUPER::volume_export(@arguments);
}

sub volume_has_feature {
    my ($class, @arguments) = @_;
    my ($scfg, $feature, $storeid, $volname, $snapname) = @arguments;
    my $is_thin_disk = $scfg->{thin} && $volname =~ /\Avm-.*\.qcow2\z/;
    my %is_added = (clone => scalar $volname =~ m{\Abase-[^/]+\z}, template => $is_thin_disk, sparseinit => $is_thin_disk);

    return 1 if $is_added{$feature} && !$snapname && is_managed($storeid);
    return $class->SUPER::volume_has_feature(@arguments);
}

1;
