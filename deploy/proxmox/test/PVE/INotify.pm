# A stand-in for the module of Proxmox VE.
package PVE::INotify;

use strict;
use warnings;

sub nodename { return $main::ROOT =~ s{.*/}{}r }

1;
