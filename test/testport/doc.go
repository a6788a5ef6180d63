// Package testport reserves TCP ports for tests that stop a server and then use its address.
//
// # What it promises
//
// The kernel gives the port of a closed listener to the next socket that asks for any port, which
// can belong to another test. A reserved port stays with its test until the test ends: it refuses
// connections while nothing listens on it, and a server can listen on it again and again.
//
// # What it assumes
//
// Linux, and servers that set SO_REUSEADDR, as Go's package net does.
//
// # Concurrency
//
// Several tests may call all functions concurrently.
package testport
