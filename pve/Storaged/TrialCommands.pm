# SPDX-License-Identifier: GPL-2.0-or-later
#
# Runs the programs of Proxmox VE and storaged for storaged-pve-trial, on this node or on another one.
#
# A node is given by its name, or as undef for this node.
package Storaged::TrialCommands;

use strict;
use warnings;

use Exporter qw(import);
use File::Temp qw(tempfile);
use IPC::Open3 qw(open3);
use JSON ();

our @EXPORT_OK = qw(ask_storaged must must_with_input try_command volumes_of);

my $SHOWN_LINES = 12;

sub shell_word {
    my ($word) = @_;
    return $word =~ m{\A[\w=:,./+-]+\z}a ? $word : "'" . $word =~ s/'/'\\''/gr . "'";
}

sub shell_line {
    my @command = @_;
    return join ' ', map { shell_word($_) } @command;
}

# Proxmox VE knows the address and the host key of each node, and uses the same command for its migrations.
# It reads the addresses in cfs_update(). Without that it would resolve the name, which a node usually can't.
sub on_node {
    my ($node, @command) = @_;

    return @command if !defined $node;
    require PVE::Cluster;
    require PVE::SSHInfo;
    PVE::Cluster::cfs_update();
    return (PVE::SSHInfo::ssh_info_to_command(PVE::SSHInfo::get_ssh_info($node))->@*, shell_line(@command));
}

sub text_of {
    my ($file) = @_;
    local $/ = undef;

    seek $file, 0, 0;
    return scalar <$file> // '';
}

# Returns { is_ok, out, err }. The command gets its own session, so Ctrl-C does not stop it half-way, and `qm monitor` finds
# no terminal to read from. The streams are files, because a guest that is started may keep a pipe open.
sub run_with_input {
    my ($input, $node, @command) = @_;
    my ($in,    $out,  $err)     = map { scalar tempfile() } 1 .. 3;

    print {$in} $input;
    seek $in, 0, 0;
    my @streams = ('<&' . fileno($in), '>&' . fileno($out), '>&' . fileno($err));

    waitpid open3(@streams, 'setsid', '--wait', on_node($node, @command)), 0;
    return { is_ok => $? == 0, out => text_of($out), err => text_of($err) };
}

sub try_command {
    my ($node, @command) = @_;
    return run_with_input('', $node, @command);
}

# Returns the output of a command, or dies with the end of what it has printed.
sub must_with_input {
    my ($input, $node, @command) = @_;
    my $result = run_with_input($input, $node, @command);

    return $result->{out} if $result->{is_ok};
    my @lines = grep { /\S/ } split /\n/, "$result->{out}\n$result->{err}";
    my $where = defined $node ? " on node $node" : '';

    shift @lines while @lines > $SHOWN_LINES;
    die join("\n", '`' . shell_line(@command) . "` has failed$where:", @lines) . "\n";
}

sub must {
    my ($node, @command) = @_;
    return must_with_input('', $node, @command);
}

sub ask_storaged {
    my @words = @_;
    return JSON::decode_json(must(undef, 'storagectl', @words, qw(--output-format json)));
}

# Returns the ids of the volumes or backups that a guest has on a storage, as Proxmox VE lists them.
sub volumes_of {
    my ($node, $storage, $vmid, $content) = @_;
    return must($node, qw(pvesm list), $storage, '--vmid', $vmid, '--content', $content) =~ /^(\Q$storage\E:\S+)/mg;
}

1;
