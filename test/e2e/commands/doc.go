// Package commands runs scripts of command lines against `graven dev`, and compares their output.
package commands
