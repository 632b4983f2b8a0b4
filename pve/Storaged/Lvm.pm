# SPDX-License-Identifier: GPL-2.0-or-later
#
# Extends the built-in type lvm by thin disks, templates and linked clones. These methods serve every storage of the type,
# managed or not.
#
# The built-in type hands out space with the old data of other guests. So storaged creates and enlarges the raw volumes
# of a storage that is not managed, too. Such a storage still works without storaged, with a warning.
package Storaged::Lvm;

use strict;
use warnings;

use POSIX qw(ceil);

use Storaged::Client qw(data_of is_refused volname_of);
use Storaged::Definitions;
use Storaged::NewSpace;
use Storaged::Node qw(warn_in_task_log);
use Storaged::Switch qw(is_managed switch_path);
use Storaged::ThinDrives;
use Storaged::VolumeName qw(guest_volume_type);

my $FIRST_API_WITH_CHAINS = 12;

# By storage: whether its next lock is to be postponed, and the function that takes a postponed lock around some code.
my (%postpones_lock, %postponed_locks);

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

# Runs code whose first locked section calls alloc_image. That method then decides who takes the lock: storaged, or the
# built-in type. Proxmox VE ends a locked section after 60 s.
sub postpone_lock {
    my ($storeid, $code) = @_;

    local $postpones_lock{$storeid} = 1;
    return $code->();
}

# Also takes the second lock, under which thin disks grow while the storage's lock is busy (modules/thin/extend.c).
sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, @work) = @_;

    if (delete $postpones_lock{$storeid}) {
        my ($code, @arguments) = @work;

        local $postponed_locks{$storeid} = sub { cluster_lock_storage($class, $storeid, $shared, $timeout, @_) };
        return $code->(@arguments);
    }
    my $bypass  = sub { $class->SUPER::cluster_lock_storage("$storeid:bypass", $shared, $timeout, @work) };
    my $is_ours = $shared && -e switch_path($storeid);

    return $class->SUPER::cluster_lock_storage($storeid, $shared, $timeout, $is_ours ? $bypass : @work);
}

sub zeroes_new_space {
    my ($scfg) = @_;
    return $scfg->{'zero-new-space'} // 1;
}

# Tells whether storaged has left the request to the built-in type, and warns of that.
sub is_left_to_builtin {
    my ($reply, $storeid) = @_;

    return 0 if !$reply->{unsent} && !is_refused($reply, 'NO_PLUGIN_ON_NODE') && !is_refused($reply, 'STORAGE_OF_PVE');
    warn_in_task_log("new space on storage '$storeid' is not zeroed, and may show the data of removed disks: $reply->{error}");
    return 1;
}

# With preallocated metadata, the clusters of a new qcow2 image would show what the logical volume had before.
sub without_preallocation {
    my ($scfg) = @_;
    return zeroes_new_space($scfg) ? { %$scfg, preallocation => 'off' } : $scfg;
}

sub alloc_image {
    my ($class, $storeid, $scfg, @arguments) = @_;
    my ($vmid, $format, $name, $kib) = @arguments;
    my $allocate = sub { $class->SUPER::alloc_image($storeid, without_preallocation($scfg), @arguments) };
    my $lock     = $postponed_locks{$storeid} // return $allocate->();

    return $lock->($allocate) if ($format // '') ne 'raw' || !zeroes_new_space($scfg);
    my $reply = Storaged::NewSpace::allocate($storeid, vmid => $vmid, format => 'raw', filename => $name // '', size => ceil($kib));

    return $lock->($allocate) if is_left_to_builtin($reply, $storeid);
    my $volname = volname_of(data_of($reply));

    $class->activate_volume($storeid, $scfg, $volname); # the built-in type leaves a new volume active, too
    return $volname;
}

sub volume_import {
    my ($class, @arguments) = @_;
    my (undef, $storeid) = @arguments;
    my $import = sub { $class->SUPER::volume_import(@arguments) };

    return is_managed($storeid) ? $import->() : postpone_lock($storeid, $import);
}

sub volume_resize {
    my ($class, $scfg, $storeid, @arguments) = @_;
    my ($volname, $bytes) = @arguments;
    my $resize = sub { $class->SUPER::volume_resize(without_preallocation($scfg), $storeid, @arguments) };

    return $resize->() if $volname =~ /\.qcow2\z/ || !zeroes_new_space($scfg);
    my $reply = Storaged::NewSpace::enlarge($storeid, $volname, $bytes);

    return $resize->() if is_left_to_builtin($reply, $storeid);
    data_of($reply);
    return 1;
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
        if $volname =~ /\.qcow2\z/;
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
