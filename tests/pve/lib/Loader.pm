# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for the way in which Proxmox VE 9.3 initializes its types, for a release that a test describes:
#
#   { base => [names], types => { TYPE => { defines => [names], uses => [names], isolated, exposes, third_party } } }
package Loader;

use strict;
use warnings;

use Symbol qw(qualify_to_ref);

use PVE::Storage::Plugin;

my $PLUGIN   = 'PVE::Storage::Custom::StoragedPlugin';
my $registry = PVE::Storage::Plugin->private();

sub set_of { return { map { $_ => { type => 'string' } } @_ } } ## no critic (RequireArgUnpacking)

sub define_class {
    my ($type, $description) = @_;
    my $class   = ($description->{third_party} ? 'PVE::Storage::Custom::' : 'PVE::Storage::') . ucfirst($type) . 'Plugin';
    my @defined = @{ $description->{defines} // [] };
    my %methods = (
        type       => sub { $type },
        properties => sub { set_of(@defined) },
        options    => sub { set_of(@defined, @{ $description->{uses} // [] }) },
        plugindata => sub { +{ 'isolate-properties' => $description->{isolated}, 'expose-properties' => $description->{exposes} } },
    );

    *{ qualify_to_ref($_, $class) } = $methods{$_} for keys %methods;
    @{ *{ qualify_to_ref('ISA', $class) } } = ('PVE::Storage::Plugin');
    return $class;
}

# Dies if two types share a name, or if a type uses a name that it can't see. Returns the names that each type uses.
sub initialize {
    my ($base) = @_;
    my $types  = $registry->{plugins};
    my %shared = set_of(@$base)->%*;
    my %options;

    for my $class (values %$types) {
        my $data = $class->plugindata();

        next if $data->{'isolate-properties'} && !$data->{'expose-properties'};
        for my $name (keys $class->properties()->%*) {
            die "'$name' is defined twice\n" if $shared{$name};
            $shared{$name} = 1;
        }
    }
    for my $type (keys %$types) {
        my $class   = $types->{$type};
        my $visible = $class->plugindata()->{'isolate-properties'} ? set_of(@$base) : \%shared;

        $options{$type} = [ sort keys $class->options()->%* ];
        $visible->{$_} || $class->properties()->{$_} || die "'$type' can't use '$_'\n" for $options{$type}->@*;
    }
    return \%options;
}

# Loads the release with storaged's plugin. Returns the class and the options of each type that is left.
sub load {
    my ($release) = @_;
    my @third_party;

    $registry->@{qw(plugins propertyList isolatedPropertyList)} = ({}, set_of($release->{base}->@*), {});
    for my $type (sort keys $release->{types}->%*) {
        my $class = define_class($type, $release->{types}{$type});

        $class->register();
        push @third_party, $class if $release->{types}{$type}{third_party};
    }
    require PVE::Storage;

    # After an error, each third party's own type is removed, and these plugins are tried one by one.
    if (!eval { initialize($release->{base}) }) {
        delete $registry->{plugins}{ $_->type() } for $PLUGIN, @third_party;
        initialize($release->{base});
        for my $class (sort $PLUGIN, @third_party) {
            eval { $class->register(); initialize($release->{base}) } or delete $registry->{plugins}{ $class->type() };
        }
    }
    return { options => initialize($release->{base}), classes => $registry->{plugins} };
}

# Reads and writes storage.cfg after load(). Like Proxmox VE, it drops the types and properties that it does not know.
sub rewrite {
    my ($text) = @_;
    my $sections = PVE::Storage::Plugin->parse_config('storage.cfg', $text)->{ids};
    my $written  = '';

    for my $id (sort keys %$sections) {
        my $section = $sections->{$id};
        my $class   = $registry->{plugins}{ $section->{type} } or next;
        my $options = $class->options();
        my @lines   = map { "\t$_ $section->{$_}\n" } grep { $options->{$_} } sort keys %$section;

        $written .= join '', "$section->{type}: $id\n", @lines, "\n";
    }
    return $written;
}

1;
