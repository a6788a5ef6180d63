// Package volumecmd has the commands of `graven volume`. They parse their flags, call package
// volume/manage, and print its results.
package volumecmd
