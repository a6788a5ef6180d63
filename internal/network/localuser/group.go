package localuser

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

// isMember reports whether a socket's owner has a group: by the machine's list of users, or else by the credentials of
// its process, as systemd's SupplementaryGroups= and a container's runtime set them. It is unsure if only some of the
// processes that may hold the socket have the group.
func isMember(o owner, gid string) (member, unsure bool) {
	if u, err := user.LookupId(fmt.Sprint(o.uid)); err == nil {
		if groups, _ := u.GroupIds(); u.Gid == gid || slices.Contains(groups, gid) {
			return true, false
		}
	}
	with, without := processesHave(o, gid)
	return with && !without, with && without
}

// processesHave reports whether processes with a group, and processes without it, may hold the socket. A socket does
// not record its groups or its process, and only root sees the descriptors of another user.
func processesHave(o owner, gid string) (with, without bool) {
	const effective = 1                           // in the lines Uid and Gid
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		status, _ := os.ReadFile(process + "/status") // the process may have ended
		lines := map[string][]string{}
		for line := range strings.Lines(string(status)) {
			name, values, _ := strings.Cut(line, ":")
			lines[name] = strings.Fields(values)
		}
		uids, gids := lines["Uid"], lines["Gid"]
		if min(len(uids), len(gids)) <= effective || uids[effective] != fmt.Sprint(o.uid) || !mayHold(process, o) {
			continue
		}
		has := gids[effective] == gid || slices.Contains(lines["Groups"], gid)
		with, without = with || has, without || !has
	}
	return with, without
}

func mayHold(process string, o owner) bool {
	descriptors, err := os.ReadDir(process + "/fd")
	return err != nil || slices.ContainsFunc(descriptors, func(d os.DirEntry) bool {
		target, err := os.Readlink(filepath.Join(process, "fd", d.Name()))
		return os.IsPermission(err) || target == fmt.Sprintf("socket:[%d]", o.inode)
	})
}
