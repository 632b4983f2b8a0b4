# SPDX-License-Identifier: GPL-2.0-or-later
#
# Lets one guest start without storaged, while the administrator runs storaged-emergency-start for it.
#
# That command locks a file with the guest's id. The lock ends with the command, so no permission is left behind.
package Storaged::Emergency;

use strict;
use warnings;

use Fcntl qw(LOCK_EX LOCK_NB LOCK_SH);
use File::Glob qw(bsd_glob);
use File::Path qw(make_path);
use JSON ();

use Storaged::GuestConfig;
use Storaged::Node qw(read_text root warn_in_task_log);

# storaged's tags that a logical volume has at rest. Any other one stands for a change that storaged has to finish.
# The tag "incomplete" can outlast its move, so check_marks() decides about moves.
my %IS_TAG_AT_REST = map { ("storaged-$_" => 1) } qw(clone-of incomplete loose size snapshot snapshot-of template thin);

sub folder { return root() . '/run/storaged-pve' }

sub create_file {
    my ($subfolder, $name) = @_;
    my ($path) = (folder() . "/$subfolder/$name") =~ m{\A(.*/[\w.-]+)\z}a or die "invalid name '$name'\n";

    make_path(folder() . "/$subfolder");
    open(my $file, '>>', $path) or die "can't create '$path': $!\n"; ## no critic (RequireBriefOpen)
    return $file;
}

# Permits the guest to start without storaged, until the returned handle is closed.
sub permit {
    my ($vmid) = @_;
    my $file = create_file(emergency => $vmid);

    flock($file, LOCK_EX) or die "can't lock the permission of guest $vmid: $!\n";
    return $file;
}

sub is_locked {
    my ($path) = @_;

    open(my $file, '<', $path) or return 0;
    my $is_locked = !flock($file, LOCK_SH | LOCK_NB) && $!{EWOULDBLOCK};
    close $file;
    return $is_locked;
}

# Returns the configurations of the guests that may start without storaged.
sub permitted_configurations {
    my @vmids = map { m{/(\d+)\z} } grep { is_locked($_) } bsd_glob(folder() . '/emergency/*');
    return join "\n", map { Storaged::GuestConfig::text_of($_) } @vmids;
}

sub covers_storage {
    my ($storeid) = @_;
    return scalar permitted_configurations() =~ /[\s,=]\Q$storeid\E:/;
}

sub covers_volume {
    my ($storeid, $volname) = @_;
    return scalar Storaged::GuestConfig::lines_with_volume(permitted_configurations(), $storeid, $volname);
}

sub output_of {
    my @command = @_;

    open(my $pipe, '-|', @command) or die "can't run $command[0]: $!\n";
    local $/ = undef;
    my $output = <$pipe>;
    close $pipe or die "'@command' failed\n";
    return $output;
}

# Refuses a volume that storaged was moving or rolling back. storaged would finish that later, and lose the guest's writes.
sub check_marks {
    my ($storeid, $volname) = @_;

    for my $path (bsd_glob(root() . '/{etc/pve/priv,var/lib}/storaged/marks/*.json')) {
        local $@ = undef;
        my $mark = eval { JSON::decode_json(read_text($path)) } // die "can't start without storaged: '$path' is damaged\n";

        next if !Storaged::GuestConfig::lines_with_volume($mark->{volume} // '', $storeid, $volname);
        die "can't start without storaged: '$storeid:$volname' is marked as $mark->{state}, and only storaged can finish that\n";
    }
    return;
}

# Refuses a logical volume whose change was interrupted, for the same reason.
sub check_tags {
    my ($volume) = @_;
    my @tags = output_of(qw(/sbin/lvs --noheadings --options lv_tags), $volume) =~ /[\s,](storaged-[\w-]+)/g;
    my ($tag) = grep { !$IS_TAG_AT_REST{$_} } @tags or return;

    die "can't start without storaged: a change of logical volume '$volume' was interrupted ($tag), "
        . "and only storaged can finish it\n";
}

# Activates a logical volume, and the images that it is based on. Proxmox VE's own code would skip a thin disk, which
# has LVM's activation-skip flag, and it does not know templates on LVM. Nothing here changes the group's metadata.
sub activate_logical_volumes {
    my ($vgname, $name) = @_;
    my %seen;

    local $ENV{LVM_SUPPRESS_FD_WARNINGS} = 1;
    while (defined $name && !$seen{$name}++) {
        my ($volume) = "$vgname/$name" =~ m{\A(\w[\w.+-]*/\w[\w.+-]*)\z}a or die "invalid logical volume '$vgname/$name'\n";
        my $mode = $name =~ /\A(?:snap_)?base-/ ? 'sy' : 'ey'; # other nodes read a template, too

        check_tags($volume);

        # A device that was left active may have an outdated size. A template stays active: other guests may have it open.
        output_of('/sbin/lvchange', '--activate', 'n', $volume) if $mode eq 'ey' && -e "/dev/$volume";
        output_of('/sbin/lvchange', '--ignoreactivationskip', '--activate', $mode, $volume);
        last if $name !~ /\.qcow2\z/;
        my $info = JSON::decode_json(output_of(qw(/usr/bin/qemu-img info --force-share -f qcow2 --output json), "/dev/$volume"));

        $name = $info->{'backing-filename'} && $info->{'backing-filename'} =~ s{.*/}{}r;
    }
    return;
}

# Activates a volume without a lease. The file in "unleased" asks storaged to take the lease when it is back.
sub activate_volume {
    my ($why, $builtin, $storeid, $scfg, $volname, @more) = @_;

    check_marks($storeid, $volname);
    warn_in_task_log("emergency start: '$storeid:$volname' is activated without a lease, because $why");
    close create_file(unleased => $storeid);
    return $builtin->activate_volume($storeid, $scfg, $volname, @more) if !$scfg->{vgname};
    activate_logical_volumes($scfg->{vgname}, $volname =~ s{.*/}{}r);
    return 1;
}

1;
