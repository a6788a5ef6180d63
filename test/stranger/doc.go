// Package stranger makes TCP connections whose sockets belong to another user of this machine.
package stranger
