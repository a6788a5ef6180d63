// Package textfile decodes text files in the encodings that common editors write.
//
// # What it promises
//
// [Decode] returns UTF-8 with lines that end in a line feed. It accepts text with a
// byte-order mark, in UTF-16 of either byte order, and with the line ends of Windows. It
// returns any other text unchanged. That includes text in a legacy code page, which can't
// be recognized; [CheckUTF8] reports its first line, for callers that need valid UTF-8.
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
