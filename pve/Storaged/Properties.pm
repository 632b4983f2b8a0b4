# SPDX-License-Identifier: GPL-2.0-or-later
#
# Adds storaged's properties to Proxmox VE's types. Proxmox VE deletes from storage.cfg what no plugin defines.
#
# No program of Proxmox VE starts if two types define one property, or if a type uses a property that it may not use.
# Any later release or other plugin can define or isolate a name. So each time Proxmox VE asks, this module looks at
# what the others declare. It then borrows a property, defines it, or leaves it out, and never causes such an error.
package Storaged::Properties;

use strict;
use warnings;

use Storaged::AddedProperties;

# By type and name: the properties that storaged adds. The build takes them from the tables of storaged's plugins.
my %ADDED = Storaged::AddedProperties::by_type()->%*;

# The names that the base class of all types defines.
my %in_base_class;

# By type: the class that the plugin derives from.
my %extended;

sub registry { return PVE::Storage::Plugin->private() }

# Must be called before Proxmox VE initializes its types, which adds their properties to the same list.
sub note_base_properties {
    %in_base_class = map { $_ => 1 } keys %{ registry()->{propertyList} // {} } if !%in_base_class;
    return;
}

sub note_extended_type {
    my ($type, $class) = @_;

    $extended{$type} = $class;
    return;
}

sub is_added {
    my ($type, $name) = @_;
    return exists $ADDED{$type} && exists $ADDED{$type}{$name};
}

# Returns what a type declares without the plugin's additions. An error of another plugin is Proxmox VE's to report.
sub declared {
    my ($type, $method) = @_;
    my $class = $extended{$type} // registry()->{plugins}{$type};
    local $@ = undef;
    my $result = eval { $class->$method() };

    return ref $result eq 'HASH' ? $result : {};
}

# An isolated type can use only its own properties and those of the base class. Older libraries ignore that wish.
sub is_isolated {
    my ($type) = @_;

    return 1 if registry()->{propertyIsolation};
    return 0 if !declared($type, 'plugindata')->{'isolate-properties'};
    return PVE::Storage::Plugin->can('has_isolated_properties') || registry()->{isolatedPropertyList};
}

# Tells whether other types could use a property that this type defines.
sub would_share {
    my ($type, $name) = @_;

    return 1 if !is_isolated($type);
    return 0 if registry()->{propertyIsolation};
    my $exposed = declared($type, 'plugindata')->{'expose-properties'};
    return ref $exposed eq 'HASH' ? $exposed->{$name} : $exposed;
}

# Returns the types of Proxmox VE that lack a property which storaged adds. A third party's type is not one of storaged's.
sub incomplete_types {
    my @incomplete;

    for my $type (sort keys %ADDED) {
        my $class = registry()->{plugins}{$type};
        next if !$class || $class =~ /\APVE::Storage::Custom::/;
        my %known = (declared($type, 'properties')->%*, declared($type, 'options')->%*);

        push @incomplete, $type if grep { !$known{$_} } keys $ADDED{$type}->%*;
    }
    return @incomplete;
}

# Returns what Proxmox VE's method properties tells of an added property.
sub schema_of {
    my ($type, $name) = @_;
    my %schema = ($ADDED{$type}{$name}->%*, optional => 1, description => "See storaged-$type(7).");

    delete $schema{fixed};
    return \%schema;
}

# Returns what Proxmox VE's method options tells of it.
sub option_of {
    my ($type, $name) = @_;
    return { optional => 1, $ADDED{$type}{$name}{fixed} ? (fixed => 1) : () };
}

# Decides for each added property of each type whether it is 'available' already, 'defined' by the plugin, or 'left out'.
sub plan {
    my @types = sort keys registry()->{plugins}->%*;
    my (%is_shared, %plan);

    for my $type (@types) {
        $is_shared{$_} = 1 for grep { would_share($type, $_) } keys declared($type, 'properties')->%*;
    }
    for my $type (grep { $extended{$_} } @types) {
        my $own = declared($type, 'properties');

        for my $name (keys %{ $ADDED{$type} // {} }) {
            if ($in_base_class{$name} || $own->{$name} || ($is_shared{$name} && !is_isolated($type))) {
                $plan{$type}{$name} = 'available';
            } elsif ($is_shared{$name} && would_share($type, $name)) {
                $plan{$type}{$name} = 'left out';
            } else {
                $plan{$type}{$name} = 'defined';
                $is_shared{$name} ||= would_share($type, $name);
            }
        }
    }
    return \%plan;
}

# Stands for the method properties.
sub properties_of {
    my ($type) = @_;
    my $plan    = plan()->{$type} // {};
    my %defined = map { $_ => schema_of($type, $_) } grep { $plan->{$_} eq 'defined' } keys %$plan;

    return { %defined, %{ $extended{$type}->properties() // {} } };
}

# Stands for the method options.
sub options_of {
    my ($type) = @_;
    my $plan    = plan()->{$type} // {};
    my %options = ((map { $_ => option_of($type, $_) } keys %$plan), $extended{$type}->options()->%*);

    delete @options{ grep { $plan->{$_} eq 'left out' } keys %$plan };
    return \%options;
}

# Returns the added properties that Proxmox VE can't keep, each as [ type, name ].
sub left_out {
    my $plan = plan();
    my @left_out;

    for my $type (sort keys %$plan) {
        push @left_out, map { [ $type, $_ ] } grep { $plan->{$type}{$_} eq 'left out' } sort keys $plan->{$type}->%*;
    }
    return @left_out;
}

1;
