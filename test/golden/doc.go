// Package golden compares encoded bytes with golden files. The files are hex dumps, so
// that a reviewer can read them. They show a format as it was released.
//
// # What it promises
//
// [Check] compares bytes with a file and reports the first difference. It returns the
// file's bytes, so that a test can check that today's decoder still reads the released
// format. With -update, it rewrites the file instead. Never update the file of a format
// version that may exist on a user's disk: add new files for a new version, and keep the
// old ones as long as the program reads that version.
//
// [Text] does the same for a text that people read, in a file of its own format.
//
// The files of Check have the format of hexdump -C: the offset, 16 bytes in hexadecimal and as
// text; a line "*" for repeated lines; and the length at the end.
//
// # What it assumes
//
// The files are in the folder testdata of the package under test, and hold at most 1 MiB.
//
// # Concurrency
//
// Check may be called from any test. It keeps no state between calls.
package golden
