package kernel

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/mdlayher/netlink"
)

const (
	flowTime   = 20 * time.Second // for which a resize waits until requests are answered
	resizeTime = 60               // seconds for which requests wait for an answer during a resize, and then for a connection
)

var errStalled = errors.New("the disk keeps its size while its requests wait for the gateway")

// resize has to get around a lock. Linux 6.12 waits for all requests while it holds the one for all of nbd's commands, so no disk could get a new
// connection meanwhile, not even this one. The wait therefore happens before, and is bounded in case the gateway ends in between.
func (nbdDriver) resize(ctx context.Context, index int, token, size uint64) error {
	limited, cancel := context.WithTimeoutCause(ctx, flowTime, errStalled)
	defer cancel()
	if err := awaitFlow(limited, func() ([]byte, error) { return os.ReadFile(fmt.Sprintf("/sys/block/nbd%d/stat", index)) }); err != nil {
		return err
	}
	err := lookAgain(index, strconv.Itoa(resizeTime*1000)) // the same kernels wait for all requests here, too, but without the lock
	if err == nil {
		err = reconfigure(index, token, nil, waitFor(resizeTime, resizeTime))
	}
	if err == nil {
		err = reconfigure(index, token, nil, func(e *netlink.AttributeEncoder) { e.Uint64(nbdSize, size) })
	}
	return errors.Join(err, bePatient(index, token))
}

// waitFor sets the seconds after which a request without an answer ends the connection (0 for never), and those for which it waits for the next one.
func waitFor(answer, connection uint64) func(*netlink.AttributeEncoder) {
	return func(e *netlink.AttributeEncoder) {
		e.Uint64(nbdTimeout, answer)
		e.Uint64(nbdDeadTimeout, connection)
	}
}

// bePatient has requests wait for as long as it takes.
func bePatient(index int, token uint64) error {
	if now, _ := os.ReadFile(timeoutFile(index)); string(now) == nbdLookAgain+"\n" {
		return nil // to write it would wait for all requests
	}
	return errors.Join(reconfigure(index, token, nil, waitFor(0, nbdPatience)), lookAgain(index, nbdLookAgain))
}

func timeoutFile(index int) string { return fmt.Sprintf("/sys/block/nbd%d/queue/io_timeout", index) }

func lookAgain(index int, milliseconds string) error {
	return os.WriteFile(timeoutFile(index), []byte(milliseconds), 0o600)
}

// awaitFlow returns when a disk has no requests, or has answered as many as it had at first. stat reads the kernel's statistics of the disk.
func awaitFlow(ctx context.Context, stat func() ([]byte, error)) error {
	const reads, writes, inFlight, discards = 0, 4, 8, 11 // fields
	for due := uint64(0); ; {
		text, err := stat()
		if err != nil {
			return err
		}
		var n [discards + 1]uint64
		for i, field := range strings.Fields(string(text)) {
			if i < len(n) {
				n[i], _ = strconv.ParseUint(field, 10, 64) // the kernel prints numbers
			}
		}
		answered := n[reads] + n[writes] + n[discards]
		if due == 0 {
			due = answered + n[inFlight]
		}
		if n[inFlight] == 0 || answered >= due {
			return nil
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}
