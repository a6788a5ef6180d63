// Package targetfile reads and writes the files that describe backup targets.
//
// # What it promises
//
// No error repeats a file's content, and a File prints only its name. A file is replaced atomically, and never by
// a file with another identity: the target's backups could no longer be read.
//
// # What it assumes
//
// Agents run in the group graven, or as the user who writes the files.
//
// # Concurrency
//
// All functions may be called at any time. Nothing is cached.
//
// # On the medium
//
// FOLDER/NAME.yaml, with the members of [File].
package targetfile
