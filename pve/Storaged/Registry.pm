# SPDX-License-Identifier: GPL-2.0-or-later
#
# Puts the plugin's subclasses into Proxmox VE's registry of types (decision 0061).
#
# If any third-party plugin fails, Proxmox VE removes each one's own type and registers the plugins again, in several
# passes. It can't undo the replaced classes, and an error in them would stop all its programs. So install() can be
# repeated, and it changes the registry only after every class has been built.
package Storaged::Registry;

use strict;
use warnings;

use Storaged::Glusterfs;
use Storaged::Lvm;
use Storaged::MoveSwitch;
use Storaged::Properties;
use Storaged::Subclass;

# These types are always replaced. Another type is replaced only if it lacks one of storaged's properties.
my @BUILTIN_TYPES = qw(dir nfs cifs glusterfs iscsi lvm rbd zfs);

# By type: the plugin's subclass, and the class that was there before.
my (%subclasses, %originals);

sub subclass_of {
    my ($type) = @_;
    return $subclasses{$type};
}

sub original_of {
    my ($type) = @_;
    return $originals{$type};
}

# Proxmox VE takes a type for a third party's if the name of its class has this prefix.
sub name_of_subclass {
    my ($type, $original) = @_;
    my $third_party = 'PVE::Storage::Custom::';

    return (index($original, $third_party) == 0 ? $third_party : '') . "Storaged::Type::$type";
}

sub build_subclass {
    my ($type, $original, $is_served) = @_;
    my $parent = $type eq 'lvm' ? Storaged::Lvm::derive_from($original) : $original;

    $subclasses{$type} = Storaged::Subclass::build(name_of_subclass($type, $original), $type, $parent, $is_served);
    $originals{$type}  = $original;
    Storaged::Properties::note_extended_type($type, $parent);
    return;
}

# Replaces the built-in classes, and adds the types that Proxmox VE lacks. Another plugin's type multipath is left alone.
sub install {
    my ($multipath_class) = @_;
    my $types = PVE::Storage::Plugin->private()->{plugins};
    my %own   = (multipath => $multipath_class);

    Storaged::Properties::note_base_properties();
    $own{glusterfs} = PVE::Storage::Custom::Storaged::Glusterfs::derive_from($originals{dir} // $types->{dir}) if $types->{dir};
    my @missing = grep { !$types->{$_} } sort keys %own;
    my @new     = grep { $types->{$_} && !$subclasses{$_} } @BUILTIN_TYPES;

    build_subclass($_, $types->{$_}, $_ ne 'zfs') for @new; # guests on zfs never wait for storaged
    build_subclass($_, $own{$_}, 1) for grep { !$subclasses{$_} } @missing;
    my @extended = grep { !$own{$_} && !$subclasses{$_} } Storaged::Properties::incomplete_types();
    build_subclass($_, $types->{$_}, 0) for @extended;

    for my $type (@missing) {
        PVE::Storage::Plugin->can('register')->($own{$type});
        push @PVE::Storage::Plugin::SHARED_STORAGE, $type if !grep { $_ eq $type } @PVE::Storage::Plugin::SHARED_STORAGE;
    }
    $types->{$_} = $subclasses{$_} for @new, @extended, @missing;
    return;
}

1;
