package disktest

import "testing"

// published attaches a volume whose gateway an agent runs.
func published(t *testing.T) {
	create(t, "far")
	sh(t, "graven volume publish far")
	for _, driver := range drivers {
		device := attach(t, "far", driver)
		write := func(text string) string { return "echo " + text + " | dd of=" + device + " bs=4k conv=sync,fsync" }
		sh(t, write("first")+` && kill -9 $(graven volume show far | sed -n 's/^gateway.*process \([0-9]*\).*/\1/p') && `+write(driver))
		sh(t, "graven volume evict far h1")
		fails(t, write("evicted"), "")
		sh(t, "graven volume admit far h1")
		sh(t, "graven volume attach far 2>&1 | grep 'is replaced'")
		sh(t, "head -n 1 /run/graven/disks/far/disk | grep -x "+driver+" && graven volume detach far")
	}
	sh(t, "graven volume unpublish far && graven volume rm far --yes") // the detach has released it
}
