// Package manual runs the commands and programs of the manual.
package manual
