# SPDX-License-Identifier: GPL-2.0-or-later
#
# Writes patterns to the disk of a trial's guest, remembers them, and compares the disk with them.
#
# The writes go through the guest's QEMU and its disk controller's permissions, as the guest's own would. The monitor
# does not report whether they have succeeded. So another process reads the volume from the storage, and that decides.
#
# The expected data is a hash: for each offset [ length, byte ]. Offsets and lengths are in MiB.
package Storaged::TrialData;

use strict;
use warnings;

use Storaged::TrialCommands qw(ask_storaged must must_with_input try_command);

# The first byte is random, because a new raw volume can contain the patterns of an earlier trial.
my $last_byte = int rand 255;

# Writes and flushes ranges, each given as [ offset, length ]. A range is either new, or exactly one that was written before.
sub write_ranges {
    my ($expected, $node, $vmid, @ranges) = @_;
    my @commands;

    for my $range (@ranges) {
        my ($offset, $length) = @$range;

        $last_byte = $last_byte % 255 + 1;
        $expected->{$offset} = [ $length, $last_byte ];
        push @commands, "write -P $last_byte ${offset}M ${length}M";
    }
    my $input   = join '', map { "qemu-io -d scsi0 \"$_\"\n" } @commands, 'flush';
    my ($error) = must_with_input($input, $node, qw(qm monitor), $vmid) =~ /(\berror\b.*)/i;

    die "guest $vmid can't write through its monitor: $error\n" if $error;
    return;
}

# Writes the first $mib MiB of a volume that no guest uses.
sub write_without_guest {
    my ($expected, $volume, $mib) = @_;
    my $format = ask_storaged(info => $volume)->{format};
    my ($path) = must(undef, qw(pvesm path), $volume) =~ /(.+)\n?\z/;
    my @writes;

    for (my $offset = 0; $offset < $mib; $offset += 32) { ## no critic (ProhibitCStyleForLoops)
        $last_byte = $last_byte % 255 + 1;
        $expected->{$offset} = [ 32, $last_byte ];
        push @writes, '-c', "write -q -P $last_byte ${offset}M 32M";
    }
    must(undef, qw(qemu-io --cache none --format), $format, @writes, $path);
    return;
}

# Dies unless the volume has the expected data. The reads bypass the node's cache, which another node's writes don't update.
sub compare {
    my ($expected, $node, $volume) = @_;
    my $format  = ask_storaged(info => $volume)->{format};
    my ($path)  = must($node, qw(pvesm path), $volume) =~ /(.+)\n?\z/;
    my @offsets = sort { $a <=> $b } keys %$expected;
    my @reads   = map  { ('-c', "read -q -P $expected->{$_}[1] ${_}M $expected->{$_}[0]M") } @offsets;
    my $result  = try_command($node, qw(qemu-io --read-only --force-share --cache none --format), $format, @reads, $path);
    my @wrong   = map { $_ >> 20 } $result->{out} =~ /verification failed at offset (\d+)/g;

    die "volume '$volume' does not have the data that the guest has written, at MiB " . join(', ', @wrong) . "\n" if @wrong;
    return if $result->{is_ok};
    my $why = "$result->{out}$result->{err}" =~ s/\s+\z//r;

    die "volume '$volume' can't be read: $why\n";
}

1;
