# SPDX-License-Identifier: GPL-2.0-or-later
#
# Tells whether storaged manages a storage. The switch is a file in the cluster file system (decision 0061).
package Storaged::Switch;

use strict;
use warnings;

use Errno qw(EACCES ECONNABORTED ENOENT ENOTCONN);
use Exporter qw(import);

use Storaged::Node qw(root);

our @EXPORT_OK = qw(is_managed switch_path);

my $SECONDS_FOR_PMXCFS = 30;

# By storage: the answer that holds until the running call of keep_answer() ends.
my %kept_answers;

sub switch_path {
    my ($storeid) = @_;
    return root() . "/etc/pve/priv/storaged/managed/$storeid";
}

# While pmxcfs restarts, as at each of its upgrades, /etc/pve is an empty directory.
sub is_unmounted {
    my $top = root() . '/etc/pve';

    return 0 if -l "$top/local";
    my $is_open = opendir(my $dir, $top);

    return $! != ENOENT && $! != EACCES if !$is_open;
    return !grep { $_ ne '.' && $_ ne '..' } readdir $dir;
}

# Dies if the answer is not known, because a storage that is taken for unmanaged is used without leases.
sub is_managed {
    my ($storeid) = @_;

    return $kept_answers{$storeid} if defined $kept_answers{$storeid};
    for my $try (0 .. $SECONDS_FOR_PMXCFS) {
        sleep 1 if $try > 0;
        next if is_unmounted();
        return 1 if -e switch_path($storeid);
        return 0 if $! == EACCES; # pveproxy is not root, and changes nothing
        next if $! == ENOTCONN || $! == ECONNABORTED;
        die "can't tell whether storaged manages storage '$storeid': $!\n" if $! != ENOENT;
        return 0 if !is_unmounted();
    }
    die "can't tell whether storaged manages storage '$storeid': /etc/pve is not mounted; see `systemctl status pve-cluster`\n";
}

# Runs the code with one answer for the storage, so that `storagectl manage` can't change the answer midway.
sub keep_answer {
    my ($storeid, $code) = @_;
    my $is_managed = is_managed($storeid);

    local $kept_answers{$storeid} = $is_managed;
    return $code->($is_managed);
}

1;
