# A stand-in for the base class of Proxmox VE's storage plugins.
package PVE::Storage::Plugin;

use strict;
use warnings;

our @SHARED_STORAGE;

sub lookup { return 'PVE::Storage::Custom::' . ucfirst($_[1]) . 'Plugin' }

sub find_free_diskname {
    my ($class, $storeid, $scfg, $vmid) = @_;
    my %taken = map { $_->{volid} =~ /-$vmid-disk-(\d+)\z/ ? ($1 => 1) : () } @{ $class->list_images($storeid, $scfg, $vmid) };
    my $number = 0;
    $number++ while $taken{$number};
    return "vm-$vmid-disk-$number";
}

1;
