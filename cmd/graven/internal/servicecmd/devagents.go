package servicecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store"
)

// stopBound is how long an agent may take to end after SIGTERM.
const stopBound = 8 * time.Second

// devAgent is an agent's process.
type devAgent struct {
	*subprocess.Process
	id       string
	args     []string // of the command that starts it, which users can repeat
	stopping atomic.Bool
}

// agentArgs is the command line of an agent. It includes the settings that dev has from its
// environment.
func (d *dev) agentArgs(id string) []string {
	n := strings.TrimPrefix(id, "d")
	args := []string{
		"agent", "--id", id, "--dir", d.folder.pool(id), "--store-dir", d.folder.storeDisk(id), "--listen", "127.0.0.1:0", "--api", d.url,
		"--label", "host=" + id, "--label", "zone=z" + n,
		"--media", d.media, "--ttl", d.ttl.String(), "--nbd-listen", "127.0.0.1:0",
		"--nvme-listen", "127.0.0.1:0",
		"--targets", cmp.Or(d.targets, filepath.Join(d.folder.path, "targets")),
	}
	if d.daemons == 1 {
		args = append(args, "--job-store", d.folder.volumesDir())
	}
	for _, place := range d.jobStores {
		args = append(args, "--job-store", place)
	}
	if d.sized {
		args = append(args, "--pool-size", d.pool.String())
	}
	if d.thin {
		args = append(args, "--thin")
	}
	if d.media == agent.MediaPmem {
		args = append(args, "--durability", d.durability)
	}
	if d.spin > 0 {
		args = append(args, "--"+ui.TCPSpin, d.spin.String())
	}
	return args
}

// warnOfLargerPool says that an agent's pool stays larger than --pool-size. The agent itself says
// so only in its log.
func (d *dev) warnOfLargerPool(id string) {
	const thinFile = 2 << 40 // the length of a thin pool's file, whatever the pool's size
	info, err := os.Stat(filepath.Join(d.folder.pool(id), agent.PoolFile))
	if err == nil && d.sized && info.Size() > int64(d.pool) && info.Size() != thinFile {
		d.say(d.Err, "warning: the pool of %s keeps its %s: pools can't shrink to --pool-size", id, words.Size(info.Size()))
	}
}

// startAgent starts an agent, which gets SIGTERM if this process is killed.
func (d *dev) startAgent(id string) (*devAgent, error) {
	secured, err := d.agentTLS(id)
	if err != nil {
		return nil, err
	}
	d.warnOfLargerPool(id)
	c := &devAgent{id: id, args: append(d.agentArgs(id), secured...)}
	log, err := d.folder.logFile(id)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the agent has its own
	cmd := exec.Command(d.self, c.args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = ui.WithoutSettings(os.Environ())
	cmd.ExtraFiles = []*os.File{d.folder.lock}
	if c.Process, err = subprocess.Start(cmd, syscall.SIGTERM); err != nil {
		return nil, fmt.Errorf("start agent %s: %w", id, err)
	}
	go d.reportEnd(c)
	return c, nil
}

// reportEnd waits for the end of an agent, and reports it if dev did not stop the agent.
func (d *dev) reportEnd(c *devAgent) {
	err := c.Err()
	if c.stopping.Load() {
		return
	}
	how := "ended"
	if err != nil {
		how = "ended (" + err.Error() + ")"
	}
	text := fmt.Sprintf("agent %s, pid %d, %s", c.id, c.PID(), how)
	if last := lastLine(d.logPath(c.id)); last != "" && c.ExitCode() > 0 {
		text += ": " + last
	}
	d.say(d.Err, "%s\nrestart it with: %s\n(in another terminal; Ctrl-C here does not stop it)", text, d.command(c))
}

// lastLine returns the last error in an agent's log: a command that fails ends with a line
// "error: ...".
func lastLine(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	const tail = 8 << 10
	if st, err := f.Stat(); err == nil && st.Size() > tail {
		if _, err := f.Seek(-tail, io.SeekEnd); err != nil {
			return ""
		}
	}
	b, err := io.ReadAll(io.LimitReader(f, tail))
	if err != nil {
		return ""
	}
	found := ""
	for line := range bytes.Lines(b) {
		if text, ok := strings.CutPrefix(string(line), "error: "); ok {
			found = strings.TrimSpace(text)
		}
	}
	return found
}

// stopAgents ends all agents.
func (d *dev) stopAgents() {
	var agents []*subprocess.Process
	for _, c := range d.agents {
		c.stopping.Store(true)
		agents = append(agents, c.Process)
	}
	if killed := subprocess.Stop(stopBound, agents...); len(killed) > 0 {
		d.say(d.Err, "%d agents did not end within %v and were killed", len(killed), stopBound)
	}
}

// registrations returns when each daemon in the control plane has registered. A daemon that is up
// there may be a process that was killed a moment ago.
func (d *dev) registrations() map[string]time.Time {
	known := map[string]time.Time{}
	daemons, _ := d.store.View().Daemons()
	for _, x := range daemons {
		known[x.DaemonID] = x.RegisteredAt
	}
	return known
}

// waitUp waits until the control plane shows each running agent as up, and prints a line for each.
// It returns how many are up.
func (d *dev) waitUp(ctx context.Context, before map[string]time.Time) (int, error) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	up := 0
	for _, c := range d.agents {
		x, err := d.waitAgent(ctx, c, before[c.id], tick.C)
		if err != nil {
			return up, err
		}
		if x != nil {
			d.introduce(c, x)
			up++
		}
	}
	if up == 0 {
		return 0, fault.WithHint(errors.New("no agent has started"), "read the log files in %s", d.folder.logs())
	}
	return up, nil
}

// waitAgent returns the daemon once it is up or drained, has reported its store disk, and has
// registered after before. It returns nil if the agent's process has ended; reportEnd says why.
// Incarnations can't tell two starts apart: if a start was so short that the pool has not stored
// its number, the next start has the same number.
func (d *dev) waitAgent(ctx context.Context, c *devAgent, before time.Time, tick <-chan time.Time) (*store.Daemon, error) {
	for {
		if x, ok := d.store.View().Daemon(c.id); ok && x.State != store.DaemonDown && !x.RegisteredAt.Equal(before) && x.Disk != nil && x.Disk.Offered {
			return &x, nil
		}
		select {
		case <-tick:
		case <-c.Done():
			return nil, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// introduce prints an agent's address and command.
func (d *dev) introduce(c *devAgent, x *store.Daemon) {
	address := net.JoinHostPort(x.TCPAddr, strconv.Itoa(x.TCPPort))
	d.say(d.Out, "%-7s pid %-7d %s  %s", c.id, c.PID(), address, d.command(c))
}

// command is the shell command that starts the agent by hand.
func (d *dev) command(c *devAgent) string {
	line := []string{words.Shell(d.self)}
	for _, a := range c.args {
		line = append(line, words.Shell(a))
	}
	return strings.Join(line, " ")
}

// announce says that the cluster is ready, how durable its medium is, and what to try next.
func (d *dev) announce(up int) {
	media, durability := d.detectedMedia()
	d.say(d.Out, "ready %s after %.1f s: %d of %d daemons up, media %s (%s)",
		d.url, time.Since(d.began).Seconds(), up, d.daemons, media, durability)
	me := d.shortName()
	usable := up
	for _, c := range d.agents {
		if x, _ := d.store.View().Daemon(c.id); x.State == store.DaemonDraining {
			d.say(d.Out, "%s is drained, and gets nothing new until `%s daemon undrain %[1]s`", c.id, me)
			usable--
		}
	}
	replicas, capacity := min(3, max(1, usable)), firstCapacity(d.pool)
	quorum := fmt.Sprintf("--replicas %d --ack %d", replicas, replicas/2+1)
	if media == agent.MediaVolatile {
		quorum += " --media volatile"
	}
	create := fmt.Sprintf("%s log create l1 %s --capacity %s", me, quorum, &capacity)
	volume := me + " volume create v1 --size 10GiB"
	if quorum != "--replicas 3 --ack 2" {
		volume += " " + quorum
	}
	text := "\nTry in another terminal:\n"
	switch {
	case d.tls:
		text += "  export GRAVEN_CONFIG=" + words.Shell(d.folder.settings()) + "\n" +
			"  # a token for the dashboard\n  " + me + " token new me --role viewer --file " + words.Shell(d.folder.tokens()) + "\n\n"
	case d.url != "http://"+ui.DefaultAPI || d.strangers:
		text += "  export GRAVEN_API=" + d.url + "\n"
	}
	if capacity >= 64<<20 {
		text += "  # a disk for virtual machines and kernels\n  " + volume + "\n  " + me + " volume serve v1\n\n  # a replicated log\n"
	}
	d.say(d.Out, "%s  %s\n  %s log append l1 %s\n  %s log read l1 | cmp - %s\n  %s log verify l1\n\nCtrl-C stops the cluster.",
		text, create, me, words.Shell(d.self), me, words.Shell(d.self), me)
}

// detectedMedia returns the medium that the daemons have detected, and what an acknowledgement
// means on that medium.
func (d *dev) detectedMedia() (media, durability string) {
	for _, c := range d.agents {
		if x, ok := d.store.View().Daemon(c.id); ok && x.Media == agent.MediaVolatile && d.media != agent.MediaVolatile {
			return agent.MediaVolatile, "--data is in memory: lost when the machine restarts"
		}
	}
	return d.media, ui.DurabilityText(d.media, d.durability)
}

// firstCapacity returns a capacity for the suggested first log that fits into a pool.
func firstCapacity(pool ui.Size) ui.Size { return min(256<<20, max(1<<20, pool/2&^(1<<20-1))) }

// shortName is how a user in the current folder can call this program.
func (d *dev) shortName() string {
	if p, err := exec.LookPath("graven"); err == nil && p == d.self {
		return "graven"
	}
	if wd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(wd, d.self); err == nil && !strings.HasPrefix(rel, "..") {
			if !strings.Contains(rel, "/") {
				rel = "./" + rel
			}
			return words.Shell(rel)
		}
	}
	return words.Shell(d.self)
}
