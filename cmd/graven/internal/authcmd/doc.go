// Package authcmd has the commands that manage credentials: `graven ca` creates a certificate
// authority and issues certificates, `graven token` manages bearer tokens, and `graven key`
// manages the key that signs grants.
//
// `graven ca` and `graven token` work on local files and need no cluster. `graven dev` issues its
// certificates with the same functions.
package authcmd
