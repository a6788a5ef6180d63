// Package revocation has the list of revoked certificates and tokens.
//
// # What it promises
//
// A [List] only grows: lists can be merged in any order and any number of times, with the same
// result. So a copy that is out of date, such as that in a restored etcd, takes nothing back.
//
// # What it assumes
//
// The caller has verified the certificate that a [Holder] describes. A revocation by name relies on
// the clocks of the machines that issue and revoke; a revocation by key needs no clock.
//
// # Concurrency
//
// A List does not change, so it may be used concurrently.
//
// # On the medium
//
// The list is a text file beside the file of the trusted authorities (see [FileOf]), with a line for each [Entry]:
//
//	kind=admin name=alice at=2027-01-02T15:04:05Z sha256=HEX
//
// kind and sha256 are optional, and so is name if there is sha256. Empty lines and lines that begin with # are ignored.
package revocation
