package main

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/gravenio/graven/hostlist"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/textfile"
	"github.com/gravenio/graven/volume/control"
)

// noGuest refuses a command that would change or delete a volume's disk under a guest, or under an attached disk, that has no gateway at the moment.
// It leaves a volume that a gateway serves to the command, which names that gateway; predecessor is one that has crashed with its lease, or "".
func noGuest(v *openapi.Volume, predecessor string) error {
	if w := v.Log.Writer; v.State == openapi.VolumeDeleting || w != nil && w.Name == control.GatewayName && w.WriterID != predecessor {
		return nil
	}
	err := control.NoGuest(v, func(e hostlist.Entry) hostlist.Sight { return seeClients(v, e) })
	guest, ok := errors.AsType[*control.GuestError](err)
	switch {
	case !ok:
		return err
	case guest.Use == hostlist.Migrating:
		return withHint(err, "stop the guest and both gateways; then, or if the target is lost, run `graven volume release %s --hostname %s`, and repeat the command",
			v.Name, shellWord(guest.Host))
	}
	return withHint(err, "stop the guest or detach the disk there; then, or if that host is lost, run `graven volume release %s --hostname %s`, and repeat the command",
		v.Name, shellWord(guest.Host))
}

// mayRewrite is noGuest for a command that changes what the disk holds.
func mayRewrite(v *openapi.Volume, predecessor string) error {
	if err := notAttached(v); err != nil {
		return err
	}
	return noGuest(v, predecessor)
}

// seeClients looks for the clients of an entry in the lock file of its gateway, which is only on that host.
func seeClients(v *openapi.Volume, e hostlist.Entry) hostlist.Sight {
	host, _ := thisHost(textfile.Word(os.Getenv("GRAVEN_HOSTNAME"))) // an invalid name is no entry's
	sockets := []string{e.Socket}
	if e.Socket == "" { // a command has made the entry, or its gateway is of an older release
		sockets = []string{defaultSocket(v.Name), unitSocket(v.Name)}
	}
	// A restart of the host has ended all clients, and removed the file. One that was kept by an unknown socket may be anywhere.
	ended := e.Host == host && (e.Socket != "" || !e.Kept)
	for _, socket := range sockets {
		switch r, err := readLockFile(socket); {
		case err != nil:
			ended = ended && errors.Is(err, fs.ErrNotExist)
		case r.VolumeID != v.VolumeID, r.Entry != e.ID && e.Host != host:
		case r.HasClients():
			return hostlist.Running
		case r.Entry == e.ID && e.Socket != "":
			return hostlist.Ended
		}
	}
	if ended {
		return hostlist.Ended
	}
	return hostlist.Unseen
}

// readLockFile reads what the last gateway on a socket has recorded. The path may come from another host, and name anything on this one.
func readLockFile(socket string) (r gatewayRecord, err error) {
	file, err := os.OpenFile(socket+".lock", os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return r, err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return r, errors.Join(fs.ErrInvalid, err)
	}
	text, err := io.ReadAll(io.LimitReader(file, maxLockFile))
	if err != nil || len(text) == 0 {
		return r, err
	}
	return r, json.Unmarshal(text, &r)
}
