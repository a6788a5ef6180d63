// Package masterkey wraps the data keys of volumes with named master keys. A master key is a file in a [Folder], or
// a key in the [Transit] engine of OpenBao or Vault.
//
// # What it promises
//
// Wrapped keys can be unwrapped only with the same master key, and for the same volume. No error contains a key or
// a token. Each error of a [Source] is [ErrUnavailable] or [ErrUnusable].
//
// # What it assumes
//
// A name stands for the same key on all API servers.
//
// # Concurrency
//
// All functions may be called at any time. Nothing is cached, so new and destroyed keys count at once.
//
// # On the medium
//
// FOLDER/NAME.key has 32 bytes: raw, in hexadecimal or in base64. Such a key wraps with AES-256-GCM, a random nonce,
// and the volume's ID as associated data; the result is in base64. The transit engine encrypts the volume's ID
// together with the data keys, because some of its versions and types of keys ignore associated data.
package masterkey
