// Package secretfolder keeps files with secrets in a folder that root writes and Graven's services read.
//
// # What it promises
//
// A file is replaced atomically. If root creates a file or the folder, only the group graven may read it too.
//
// # What it assumes
//
// The services run in the group graven, or as the user who writes the files.
//
// # Concurrency
//
// All functions may be called at any time.
package secretfolder
