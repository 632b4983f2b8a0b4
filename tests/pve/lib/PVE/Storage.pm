# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for Proxmox VE's PVE::Storage: it loads our plugin, and turns a function's arguments into those of a method.
package PVE::Storage;

use strict;
use warnings;

use Sub::Util qw(set_subname);
use Symbol qw(qualify_to_ref);

use PVE::Storage::Plugin;

sub APIVER { return $ENV{PVE_APIVER} // 15 }
sub APIAGE { return $ENV{PVE_APIAGE} // APIVER() - 9 }

require(__FILE__ =~ s{tests/pve/lib/PVE/Storage\.pm\z}{pve/StoragedPlugin.pm}r);
PVE::Storage::Custom::StoragedPlugin->register();
warn qq(Plugin "PVE::Storage::Custom::StoragedPlugin" is implementing an older storage API\n)
    if PVE::Storage::Custom::StoragedPlugin->api() < APIVER();
$Storaged::Client::SECONDS{alive} = 1 if $ENV{PVE_IMPATIENT};

# A function's method, the order of the storage's id and section among its arguments, and whether it takes the lock.
my %FUNCTIONS = (
    vdisk_alloc       => [qw(alloc_image id locked)],
    vdisk_free        => [qw(free_image id locked)],
    vdisk_create_base => [qw(create_base id locked)],
    vdisk_clone       => [qw(clone_image section locked)],
    blockdev_options  => [qw(qemu_blockdev_options section)],
    other_allocator   => [qw(alloc_image id locked)], # as a later version of Proxmox VE may have
    (map { $_ => [ $_, 'id' ] } qw(on_delete_hook on_update_hook_full volume_qemu_snapshot_method)),
    (map { $_ => [ $_, qw(section locked) ] } qw(rename_volume rename_snapshot)),
    (map { $_ => [ $_, 'section' ] } qw(volume_resize volume_size_info volume_snapshot volume_snapshot_info)),
    (map { $_ => [ $_, 'section' ] } qw(volume_snapshot_delete volume_snapshot_rollback volume_rollback_is_possible)),
);

sub find {
    my ($config, $volid)   = @_;
    my ($id,     @volname) = split /:/, $volid, 2;
    my $section = $config->{ids}{$id} or die "no storage '$id'\n";

    return (PVE::Storage::Plugin->private()->{plugins}{ $section->{type} }, $id, $section, @volname);
}

sub activate {
    my ($config, $volid, $cache) = @_;
    my ($class, $id, $section) = my @found = find($config, $volid);

    $class->check_connection($id, $section) or die "storage '$id' is offline\n";
    $class->activate_storage($id, $section, $cache // {});
    return @found;
}

for my $name (keys %FUNCTIONS) {
    my ($method, $first, $is_locked) = $FUNCTIONS{$name}->@*;

    *{ qualify_to_ref($name) } = set_subname "PVE::Storage::$name", sub {
        my ($config, $volid, @args) = @_;
        my ($class, $id, $section, @volname) = $is_locked ? activate($config, $volid) : find($config, $volid);
        $args[1] //= 'qcow2' if $name eq 'vdisk_alloc' && $section->{thin}; # the storage's default format
        my $call = sub { $class->$method($first eq 'id' ? ($id, $section) : ($section, $id), @volname, @args) };

        return $call->() if !$is_locked;
        my $result = $class->cluster_lock_storage($id, $section->{shared}, undef, $call);
        return $result && $method =~ /^(?:alloc|create|clone)_/ ? "$id:$result" : $result;
    };
}

sub activate_volumes {
    my ($config, $volids, $snapname) = @_;
    my %cache;

    for my $volid (@$volids) {
        my ($class, @args) = activate($config, $volid, \%cache);
        $class->activate_volume(@args, $snapname, \%cache);
    }
    return;
}

sub deactivate_volumes {
    my ($config, $volids, $snapname) = @_;

    for my $volid (@$volids) {
        my ($class, @args) = find($config, $volid);
        $class->deactivate_volume(@args, $snapname, {});
    }
    return;
}

sub volume_has_feature {
    my ($config, $feature, $volid) = @_;
    my ($class, $id, $section, $volname) = find($config, $volid);

    return $class->volume_has_feature($section, $feature, $id, $volname);
}

sub resolve_format_hint {
    my ($config, $storeid, $hint) = @_;
    my ($class,  $id,      $section) = find($config, $storeid);
    my $formats = $class->get_formats($section, $id);

    return $formats->{valid}{$hint} ? $hint : $formats->{default};
}

# These stand for qemu-server: a hot plug, a start, a disk move, and the program that fills a new disk.
sub vmconfig_update_disk {
    my ($config, undef, undef, undef, undef, $drive) = @_;
    return activate_volumes($config, [ $drive =~ s/,.*//r ]);
}

sub vm_start_nolock {
    my ($config, undef, $conf) = @_;
    return activate_volumes($config, [ map { s/,.*//r } values %$conf ]);
}

sub clone_disk {
    my ($config, undef, $target) = @_;
    return activate_volumes($config, [ vdisk_alloc($config, $target->@{qw(storage vmid)}, 'qcow2', undef, 1 << 20) ]);
}

sub run_job {
    my (undef, $script) = @_;
    return system('/bin/sh', '-c', $script) == 0 || die "'$script' failed\n";
}

sub volume_import {
    my ($config, $kib, $volid) = @_;
    my ($class, $id, $section, $volname) = find($config, $volid);

    return $class->volume_import($section, $id, $kib, $volname);
}

sub vdisk_list {
    my ($config, $storeid, $vmid, $volids) = @_;
    my ($class, $id, $section) = activate($config, $storeid);

    return { $id => $class->list_images($id, $section, $vmid, $volids, {}) };
}

# One round of pvestatd.
sub storage_info {
    my ($config) = @_;
    my %cache = APIVER() >= 17 ? (status_only => 1) : ();
    my %info;

    for my $id (keys $config->{ids}->%*) {
        my ($class, undef, $section) = eval { activate($config, $id, \%cache) };

        warn $@ if !$class; ## no critic (RequireCarping)
        $info{$id}->@{qw(total avail used active)} = $class ? $class->status($id, $section, \%cache) : (0) x 4;
    }
    return \%info;
}

1;
