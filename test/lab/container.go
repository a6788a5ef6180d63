package lab

import (
	"fmt"
	"syscall"

	"github.com/gravenio/graven/internal/subprocess"
)

// Container is a host in namespaces of this machine's kernel, with the files of tools/vm/debian and no systemd. It
// runs at full speed, but has none of the guests' modules. At each start it runs /share/boot in the background.
type Container struct {
	Shell
	Name string
	// Address counts from the next start.
	Address string

	lab  *Lab
	init *subprocess.Process
}

// NewContainer starts the host with a name, whose address ends with a number.
func (l *Lab) NewContainer(name string, number int) *Container {
	l.T.Helper()
	c := &Container{Name: name, Address: fmt.Sprint("10.0.0.", number), lab: l}
	c.Shell = Shell{T: l.T, execute: c.execute}
	l.T.Cleanup(c.CutPower)
	c.Start()
	return c
}

func (c *Container) script(verb string) string {
	return fmt.Sprintf(`"$repository"/tools/vm/container %s "%s/debian-12/root" "$PWD/%s"`, verb, c.lab.Tools, c.Name)
}

// Start starts a host that is off.
func (c *Container) Start() {
	c.T.Helper()
	cmd := c.lab.command("exec " + c.script("run") + " " + c.Address)
	var err error
	log := c.lab.log(c.Name)
	cmd.Stdout, cmd.Stderr = log, log
	c.init, err = subprocess.Start(cmd, syscall.SIGKILL)
	c.Check(err)
	c.Check(log.Close())
	c.Await("", "test -e /run/booted")
}

func (c *Container) execute(script string) (string, error) {
	cmd := c.lab.command("exec " + c.script("enter") + ` "$0"`)
	cmd.Args = append(cmd.Args, script)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// CutPower kills all processes of the host. Its files stay, also those that it has not synced.
func (c *Container) CutPower() {
	c.T.Helper()
	if c.init != nil {
		c.lab.Run(c.script("kill"))
		subprocess.Stop(0, c.init)
		c.init = nil
	}
}
