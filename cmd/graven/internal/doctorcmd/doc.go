// Package doctorcmd has the commands for troubleshooting: `graven doctor` checks a host and its
// settings, and `graven support` collects status, metrics and logs in an archive.
//
// `graven doctor` changes nothing. It takes the flags of `graven server` and `graven agent` from
// package servicecmd, so that it checks the settings that these services would use. `graven
// support` removes the tokens and keys that it recognizes from the archive.
package doctorcmd
