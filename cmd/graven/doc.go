// Command graven is all of Graven in one program: the API server, the replica daemon, a
// development cluster on one machine, the client commands, and commands that inspect a pool
// without a server.
//
// This package builds the command tree, and has the shell completion. The commands are in the
// packages below internal, by noun, and share code through package ui.
//
// # What it promises
//
// Exit status 0 means success, 1 failure, and 2 a wrong command line. After a failure, stderr has
// the reason and what to do next. Standard output has only the result: with -o json, the body of
// the API's answer.
//
// # What it assumes
//
// Settings come from the command line, GRAVEN_* variables and a config file, in this order of
// precedence. Only this package and those below it use signals, the environment and os.Exit; they
// pass options to the other packages.
//
// # Concurrency
//
// A process runs one command. The first SIGINT or SIGTERM ends it in order, a second SIGINT
// immediately.
package main
