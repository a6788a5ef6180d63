// Package pinnedtls is TLS between peers that know each other's keys.
//
// # What it promises
//
// A handshake with a pinned configuration completes only with the peer that proves the named key. No
// session is resumed, so the peer proves it for each connection. Issuers and dates don't count.
//
// # What it assumes
//
// The caller has the key's digest from the control plane, in the form of grant.ClientKey.
//
// # Concurrency
//
// It has no state.
package pinnedtls
