package disktest

import "testing"

// published attaches a volume whose gateway an agent runs, and then uses the line for nbd-client that the command prints.
func published(t *testing.T) {
	create(t, "far")
	sh(t, "graven volume publish far")
	for _, driver := range drivers {
		device := attach(t, "far", driver)
		write := func(text string) string { return "echo " + text + " | dd of=" + device + " bs=4k conv=sync,fsync" }
		sh(t, write("first")+` && kill -9 $(graven volume show far | sed -n 's/^gateway.*process \([0-9]*\).*/\1/p') && `+write(driver))
		if driver == "nbd" { // ublk grows from Linux 6.16 on
			sh(t, "graven volume resize far 360MiB && [ $(blockdev --getsize64 "+device+") = 377487360 ] && "+write("end")+" seek=92159")
		}
		sh(t, "graven volume evict far h1")
		fails(t, write("evicted"), "")
		sh(t, "graven volume admit far h1")
		sh(t, "graven volume attach far 2>&1 | grep 'is replaced'")
		sh(t, "head -n 1 /run/graven/disks/far/disk | grep -x "+driver+" && graven volume detach far")
	}
	line := sh(t, "graven volume publish far | sed -n 's/^nbd-client  *//p'") // the detach has released the volume
	sh(t, line+" && head -n 1 /dev/nbd0 | grep -x "+drivers[len(drivers)-1]+" && nbd-client -d /dev/nbd0")
	sh(t, "graven volume unpublish far && graven volume rm far --yes")
}
