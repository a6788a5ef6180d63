package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// The minimum limits of open files. Each connection needs a file descriptor.
const (
	clientFiles = 256
	serverFiles = 4096
)

func (d *doctor) openFiles(least uint64) {
	const check = "limit of open files"
	var r unix.Rlimit
	switch err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); {
	case err != nil:
		d.add(checkUnchecked, check, err.Error(), "")
	case r.Max < least: // Go's runtime raises the soft limit to the hard one
		d.add(checkFailed, check, fmt.Sprintf("%d, and each connection needs one: at least %d are needed", r.Max, least),
			"set LimitNOFILE=65536 in the systemd unit, or `ulimit -n 65536`")
	default:
		d.ok(check, "%d", r.Max)
	}
}

// Differences between two clocks.
const (
	skewNoticed = 5 * time.Second // events appear in the wrong order
	skewRefused = time.Minute     // tokens are refused
)

// clock compares this host's clock with the Date header of an answer, which has whole seconds and was
// written between the two times.
func (d *doctor) clock(of, header string, sent, received time.Time) {
	check := "clock against " + of
	date, err := time.Parse(time.RFC1123, header)
	if err != nil {
		d.add(checkUnchecked, check, "the answer has no date", "")
		return
	}
	ahead, behind := sent.Sub(date.Add(time.Second)), date.Sub(received) // at least
	off, direction := ahead, "ahead"
	if behind > ahead {
		off, direction = behind, "behind"
	}
	if off < skewNoticed {
		d.ok(check, "differs by less than %v", skewNoticed)
		return
	}
	state := checkWarning
	if off >= skewRefused {
		state = checkFailed
	}
	d.add(state, check, fmt.Sprintf("this host is %v %s", off.Round(time.Second), direction),
		"synchronize the clocks of both hosts, for example with chrony; certificates and tokens are refused if they differ much")
}

// port checks whether a server can listen on an address. running names the server if the server
// itself uses the port, and otherwise returns "".
func (d *doctor) port(flag, address string, running func() string) {
	check := "port of " + flag
	ln, err := servicecmd.ListenTCP(flag, address)
	if err == nil {
		_ = ln.Close()
		d.ok(check, "%s is free", address)
		return
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		if by := running(); by != "" {
			d.ok(check, "%s is in use by %s", address, by)
			return
		}
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		err = fault.WithHint(err, "name an address of this host")
	}
	d.fail(check, err, "")
}

// space checks the file system of a folder, or of its next parent that exists. lacking is the state
// if it has too little space.
func (d *doctor) space(check, dir string, need int64, lacking, remedy string) {
	dir = existing(dir)
	var fs unix.Statfs_t
	err := unix.Statfs(dir, &fs)
	if err == nil {
		err = unix.Access(dir, unix.W_OK)
	}
	free := int64(fs.Bavail) * fs.Bsize
	switch {
	case err != nil:
		d.fail(check, fmt.Errorf("%s: %w", dir, err), "create the folder for the user that the process runs as")
	case fs.Blocks > 0 && free < need:
		d.add(lacking, check, fmt.Sprintf("%s has %s free, and %s are needed", dir, words.Size(free), words.Size(need)), remedy)
	default:
		d.ok(check, "%s has %s free", dir, words.Size(free))
	}
}

// clientRDMA checks what a log's writer needs for RDMA.
func (d *doctor) clientRDMA(ctx context.Context, via verbs.Mode) {
	if via == verbs.TCP {
		d.ok("RDMA", "not used: --via is tcp")
		return
	}
	report := agent.CheckRDMA(ctx, agent.Options{Logger: slog.New(slog.DiscardHandler)})
	report.Checks = slices.DeleteFunc(report.Checks, func(s agent.RDMAStep) bool { return s.Name == "pool" }) // a writer has none
	d.rdma(report, via == verbs.Verbs)
}

// rdma adds the steps of a check. Unless RDMA is required, TCP replaces it.
func (d *doctor) rdma(report agent.RDMAReport, required bool) {
	if first := report.Checks[0]; !required && first.State == agent.StepFailed {
		d.ok("RDMA", "not used: this host has no RDMA device, so records travel by TCP")
		return
	}
	for _, s := range report.Checks {
		state := checkOK
		switch {
		case s.State == agent.StepUntried && s.Text == "":
			continue // an earlier step has failed
		case s.State == agent.StepUntried:
			state = checkUnchecked
		case s.State == agent.StepFailed && required:
			state = checkFailed
		case s.State == agent.StepFailed:
			state = checkWarning
		}
		d.add(state, "RDMA: "+s.Name, s.Text, "")
	}
}

// dialable is the address at which this host reaches a server that listens on an address.
func dialable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
		return net.JoinHostPort("localhost", port)
	}
	return address
}
