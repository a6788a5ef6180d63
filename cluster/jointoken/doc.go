// Package jointoken encodes the token with which one host joins a cluster.
//
// A token is one word: "graven1", and then in base32 the hash of the authority's certificate, the
// secret, the host's name and the members' addresses, each of the last with its length before it.
// A CRC-32 at the end tells a token that was cut off or mistyped from one that is not valid.
package jointoken
