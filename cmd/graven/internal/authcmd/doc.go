// Package authcmd has the commands that manage credentials: `graven ca` creates a certificate
// authority and issues and revokes certificates, `graven token` manages bearer tokens, and `graven key`
// manages the key that signs grants.
//
// On a host of `graven cluster`, `graven ca` and `graven token` work on that cluster, through its
// managers. Elsewhere they work on local files. `graven dev` issues its certificates with the same functions.
package authcmd
