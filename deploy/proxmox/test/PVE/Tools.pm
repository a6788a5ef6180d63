# A stand-in for the module of Proxmox VE.
package PVE::Tools;

use strict;
use warnings;

use File::Temp;
use POSIX ();

# run_command has no time limit here, and passes lines on when the program has ended.
sub run_command {
    my ($command, %options) = @_;
    die "a command as text would reach a shell\n" if ref $command ne 'ARRAY';
    my %file = map { $_ => scalar File::Temp::tempfile(DIR => $main::ROOT) } qw(outfunc errfunc);
    my $pid = fork // die "fork: $!\n";
    if (!$pid) {
        open STDIN, $options{input} ? '<&' : '<', $options{input} ? substr $options{input}, 2 : '/dev/null' or die "input: $!\n";
        open STDOUT, '>&', $options{output} ? substr $options{output}, 2 : $file{outfunc} or die "output: $!\n";
        open STDERR, '>&', $file{errfunc} or die "errors: $!\n";
        eval { exec { $command->[0] } @$command };
        print STDERR $@ || "$command->[0]: $!\n";
        POSIX::_exit(127);
    }
    waitpid $pid, 0;
    my $status = $? & 127 ? -1 : $? >> 8;
    for my $name (keys %file) {
        seek $file{$name}, 0, 0;
        $options{$name}->(s/\n\z//r) for readline $file{$name};
    }
    die "@$command has failed\n" if $status && !$options{noerr};
    return $status;
}

1;
