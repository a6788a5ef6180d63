package media

import (
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestSourceOfAMount(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]mountinfo.Info{
		"/dev/sdb":   {Source: "/dev/sdb", VFSOptions: "rw,ssd"},
		"/run/upper": {Source: "overlay", VFSOptions: "rw,lowerdir=/,upperdir=/run/upper,workdir=/run/work"},
		"":           {Source: "host:/share", VFSOptions: "rw"},
	} {
		if got := sourceOf(&m); got != want {
			t.Errorf("%+v is stored on %q, want %q", m, got, want)
		}
	}
}
