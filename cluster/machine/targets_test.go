package machine

import "testing"

func TestIsMountedWritable(t *testing.T) {
	t.Parallel()
	const mountinfo = `20 1 8:1 / / ro,relatime - ext4 /dev/sda1 rw
21 20 0:50 / /mnt/my\040nas ro - nfs4 nas:/ rw
22 21 0:50 /a /mnt/my\040nas/a rw - nfs4 nas:/ rw
23 20 0:51 / /srv ro - nfs4 nas:/srv rw
24 23 0:51 / /srv rw - nfs4 nas:/srv rw
`
	for dir, want := range map[string]bool{
		"/backups": false, "/mnt/my nas": false, "/mnt/my nas/ab": false, "/mnt/my nas/a": true, "/srv/b": true,
	} {
		if got := isMountedWritable(mountinfo, dir); got != want {
			t.Errorf("%s: got %v, want %v", dir, got, want)
		}
	}
}
