// Package textfile decodes text files in the encodings that common editors write.
//
// # What it promises
//
// [Decode] accepts text with a byte-order mark, which may announce UTF-16, and with the line ends of Windows. It
// guesses
// no encoding: other bytes stay as they are, so a comment in a legacy code page does no harm. [CheckUTF8] reports the
// first such line, for callers that need valid UTF-8.
// [Word] cleans up a single value, such as that of an environment variable.
//
// # What it assumes
//
// The text fits into memory. The caller must limit its size.
//
// # Concurrency
//
// All functions may be called concurrently.
//
// # On the wire
//
// Nothing.
package textfile
