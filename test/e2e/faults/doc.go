// Package faults injects faults for minutes, under virtual machines and under clients that compare
// every byte. `make guesttest` runs it.
package faults
