// Package transfer carries one download or upload between an API server and the transfer's owner,
// which is an agent or a gateway.
//
// # What it promises
//
// Each side talks only to the peer with the key that it was told. A reader gets io.EOF only after
// the writer has called [Stream.End], so a stream that was cut off never looks complete. A stream
// allocates at most 64 KiB for what its peer announces.
//
// # What it assumes
//
// Each side learns the other's key from the control plane, which has checked the peer's rights. So
// no certificate authority is needed, and the connection is encrypted in clusters without TLS, too.
//
// # Concurrency
//
// One goroutine may read a Stream while another goroutine writes it. Close may be called from any
// goroutine.
//
// # On the wire
//
// The server connects with TLS 1.3. Both sides have self-signed certificates. A frame is its kind
// in one byte, its length in four bytes, big endian, and that many bytes:
//
//	r   a Request in JSON; the server's first frame of a download
//	d   data
//	e   the end of the data
//	f   a Failure in JSON, instead of the end
//
// The owner sends the data of a download, and the server sends the data of an upload.
package transfer
