# SPDX-License-Identifier: GPL-2.0-or-later
#
# Sends HTTP requests to the socket of this node's storaged.
#
# A reply is { status, data } or { status, error, code }. Its status is 0 if storaged did not answer.
package Storaged::Client;

use strict;
use warnings;

use Errno qw(EAGAIN EINTR);
use Exporter qw(import);
use IO::Select;
use IO::Socket::UNIX;
use JSON ();
use Socket qw(MSG_NOSIGNAL);

use Storaged::Node qw(is_daemon now root);

our @EXPORT_OK = qw(announce change data_of escape is_refused must_change query route try_change volname_of);

# Seconds to wait for an answer, by kind of request.
our %SECONDS = (
    status => 2,      # pvestatd has 10 s for all storages
    list   => 10,
    alive  => 30,     # storaged may be restarting
    change => 330,    # more than storaged's own deadlines
    merged => 3600,   # for all attempts at a step that must not be left out
    task   => 86_400, # merging or zeroing a snapshot has no deadline
);

# After a timeout, requests of that kind fail at once for this many seconds, so that timeouts don't add up.
my %PAUSE = (read => 30, change => 5);
my %paused_until;

sub seconds_for {
    my ($kind) = @_;
    return $SECONDS{$kind};
}

sub escape {
    my ($text) = @_;
    return $text =~ s/([^\w.~-])/sprintf('%%%02X', ord $1)/ager;
}

# Returns the path of a route below a storage of this node.
sub route {
    my ($storeid, @words) = @_;
    return join '/', '/nodes/localhost/storage', map { escape($_) } $storeid, @words;
}

sub volname_of {
    my ($volid) = @_;
    return $volid =~ s/^[^:]+://r;
}

# Sends the text of a request. Returns the text of the answer, or undef and the reason.
# Each request has its own connection, because Proxmox VE forks. alarm() is not available: Proxmox VE's locks use it.
sub exchange {
    my ($request, $seconds) = @_;
    my ($end, $answer) = (now() + $seconds, '');
    my $socket = IO::Socket::UNIX->new(Peer => root() . '/run/storaged/api.sock', Timeout => $seconds);

    return (undef, "$!") if !$socket || !defined send($socket, $request, MSG_NOSIGNAL);
    while ((my $remaining = $end - now()) > 0) {
        next if !IO::Select->new($socket)->can_read($remaining);
        my $count = sysread($socket, $answer, 1 << 16, length $answer);
        return $answer       if defined $count  && $count == 0;
        return (undef, "$!") if !defined $count && $! != EINTR && $! != EAGAIN;
    }
    return (undef, "no answer within $seconds s");
}

sub unanswered {
    my ($why) = @_;
    return { status => 0, code => '', error => "storaged can't be asked: $why; see systemctl status storaged" };
}

# Sends a request, and returns the reply. Parameters whose value is undef are left out.
sub ask {
    my ($seconds, $method, $path, %params) = @_;
    my $form = join '&', map { "$_=" . escape($params{$_}) } grep { defined $params{$_} } sort keys %params;
    my ($query, $body) = $method =~ /^(?:GET|DELETE)$/ && $form ? ("?$form", '') : ('', $form);
    my $head = join "\r\n", "$method /api2/json$path$query HTTP/1.0", 'Content-Type: application/x-www-form-urlencoded',
        'Content-Length: ' . length $body;
    local $@ = undef;
    my ($text, $why) = exchange("$head\r\n\r\n$body", $seconds);

    # The match also untaints: pvedaemon, pct and vzdump run with -T, and pass names and sizes on to programs.
    my ($status, $json) = ($text // '') =~ m{\AHTTP/\S+ (\d+).*?\r\n\r\n(.*)\z}s;
    my $reply = $status && eval { JSON->new->decode($json) };

    return unanswered($why // 'the answer is incomplete') if ref $reply ne 'HASH';
    return { status => 200, data => $reply->{data} }      if $status == 200;
    my $error = join('; ', sort values %{ $reply->{errors} // {} }) || $reply->{message} || "status $status";
    return { status => $status, error => $error =~ s/\n+\z//r, code => $reply->{msg}{code} // '' };
}

# Lets query() ask storaged again at once after a timeout.
sub end_pause { return delete $paused_until{read} }

sub get_unless_paused {
    my ($kind, $seconds, @request) = @_;
    my $begin = now();

    return { %{ unanswered('it did not answer a moment ago') }, paused => 1 } if $begin < ($paused_until{$kind} // 0);
    my $reply = ask($seconds, GET => @request);
    $paused_until{$kind} = now() + $PAUSE{$kind} if !$reply->{status} && now() - $begin >= $seconds;
    return $reply;
}

# Reads something that Proxmox VE's own code can also find out. Returns undef if storaged does not answer.
sub query {
    my ($kind, @request) = @_;
    my $reply = get_unless_paused(read => $SECONDS{$kind}, @request);

    return data_of($reply)   if $reply->{status};
    warn "$reply->{error}\n" if !$reply->{paused};
    return undef;
}

# Sends a request that changes something, but only after storaged has shown that it answers. A storaged that hangs would
# carry the request out when it resumes, long after the caller has given up. The reply then has the member "unsent".
sub change {
    my ($kind, $method, $path, %params) = @_;
    my $alive = get_unless_paused(change => $SECONDS{alive}, '/version');

    return { %$alive, unsent => 1 } if !$alive->{status};
    return ask($SECONDS{$kind}, $method, $path, %params);
}

# Returns the data of a reply, or dies with its error.
sub data_of {
    my ($reply) = @_;

    die "$reply->{error}\n" if $reply->{error};
    return $reply->{data};
}

sub is_refused {
    my ($reply, $code) = @_;
    return $reply->{error} && $reply->{code} eq $code;
}

# Asks for a change of one volume, and returns the reply.
sub try_change {
    my ($method, $verb, $storeid, $volname, %params) = @_;
    my $kind = $verb =~ /^(?:snapshot|rollback|chain|prepare-merge)$/ ? 'task' : 'change';

    # Proxmox VE often leaves a volume active on another node.
    $params{reclaim} = 1 if $verb !~ /^(?:deactivate|chain|prepare-merge)$/;
    $params{sync}    = 1 if $verb ne 'chain';

    # storaged keeps a lease while the task that has activated the volume runs, and may release it afterwards. Without a
    # process, it would take the lease for an administrator's.
    $params{pid}    = $$ if $verb =~ /^(?:de)?activate$/;
    $params{daemon} = 1  if $verb eq 'activate' && is_daemon();
    return change($kind, $method, route($storeid, $verb), volume => "$storeid:$volname", %params);
}

# Announces a step of a merge or rollback, and returns the reply. During an upgrade, storaged may not have the route yet;
# the reply then has the member "unsent", too.
sub announce {
    my ($storeid, $volname, $step, $snapname, %params) = @_;
    my @request = (route($storeid, 'announce-change'), volume => "$storeid:$volname", step => $step, snapname => $snapname);
    my $reply   = change(change => POST => @request, %params);

    return $reply->{status} == 404 ? { %$reply, unsent => 1 } : $reply;
}

# Asks for a change of one volume, and dies if storaged refuses it.
sub must_change {
    my @request = @_;
    return data_of(try_change(@request));
}

1;
