package manager

import (
	"bytes"
	"errors"
	"path/filepath"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
)

// The folders of the two authorities, as `graven ca` has them. etcd needs its own, because it gives
// full access to every certificate of its authority.
const (
	gravenAuthority = machine.AuthorityDir
	etcdAuthority   = machine.AuthorityDir + "/etcd"
)

// authorities are the files of both authorities.
type authorities struct {
	Graven identity.PEM `json:"graven"`
	Etcd   identity.PEM `json:"etcd"`
}

// hasAuthority looks at the file that installAuthorities writes last.
func (h *Host) hasAuthority() bool { return h.Machine.Has(gravenAuthority + "/ca.key") }

// AuthorityDir returns the folder of the cluster's authority, or of etcd's. It fails on a host that is no member.
func (h *Host) AuthorityDir(ofEtcd bool) (string, error) {
	switch {
	case !h.hasAuthority():
		return "", fault.WithHint(errors.New("this host does not have the key of the cluster's authority, because it is not a member of etcd"),
			"run the command on a host that `graven cluster ls` marks in the column ETCD")
	case ofEtcd:
		return h.Machine.Path(etcdAuthority), nil
	}
	return h.Machine.Path(gravenAuthority), nil
}

func (h *Host) readAuthority(dir string) (identity.PEM, error) {
	cert, noCert := h.Machine.Read(filepath.Join(dir, "ca.crt"))
	key, noKey := h.Machine.Read(filepath.Join(dir, "ca.key"))
	return identity.PEM{Cert: cert, Key: key}, errors.Join(noCert, noKey)
}

func (h *Host) openAuthority(dir string) (*identity.Authority, error) {
	files, err := h.readAuthority(dir)
	if err != nil {
		return nil, err
	}
	return identity.ParseAuthority(files)
}

func (h *Host) readAuthorities() (a authorities, err error) {
	if a.Graven, err = h.readAuthority(gravenAuthority); err == nil {
		a.Etcd, err = h.readAuthority(etcdAuthority)
	}
	return a, err
}

func newAuthorities() (a authorities, err error) {
	if _, a.Graven, err = identity.NewAuthority("graven", identity.DefaultAuthorityValidity); err == nil {
		_, a.Etcd, err = identity.NewAuthority("graven etcd", identity.DefaultAuthorityValidity)
	}
	return a, err
}

// installAuthorities writes the authorities' files, and the copies of their certificates that services read.
func (h *Host) installAuthorities(a authorities) error {
	m := h.Machine
	if err := errors.Join(m.MakeDir(gravenAuthority, machine.OnlyRoot), m.MakeDir(etcdAuthority, machine.OnlyRoot), m.MakeDir(machine.EtcdDir, machine.EtcdUser)); err != nil {
		return err
	}
	if former, err := m.Read(machine.EtcdCAFile); err == nil && !bytes.Equal(former, a.Etcd.Cert) {
		if err := m.Remove(machine.EtcdClientPair+".crt", machine.MemberPair+".crt"); err != nil { // renewOwn follows
			return err
		}
	}
	for _, f := range []struct {
		name    string
		readers machine.Readers
		content []byte
	}{
		{machine.CAFile, machine.Everybody, a.Graven.Cert},
		{machine.EtcdCAFile, machine.ServiceUser, a.Etcd.Cert},
		{machine.EtcdDir + "/ca.crt", machine.EtcdUser, a.Etcd.Cert},
		{etcdAuthority + "/ca.crt", machine.OnlyRoot, a.Etcd.Cert},
		{etcdAuthority + "/ca.key", machine.OnlyRoot, a.Etcd.Key},
		{gravenAuthority + "/ca.crt", machine.OnlyRoot, a.Graven.Cert},
		{gravenAuthority + "/ca.key", machine.OnlyRoot, a.Graven.Key},
	} {
		if err := m.Write(f.name, f.readers, f.content); err != nil {
			return err
		}
	}
	return nil
}

// removeAuthorities removes all keys that only a member needs.
func (h *Host) removeAuthorities() error {
	for _, c := range memberCertificates {
		if err := h.Machine.Remove(c.pair+".key", c.pair+".crt"); err != nil {
			return err
		}
	}
	if err := h.Machine.Remove(gravenAuthority + "/ca.key"); err != nil {
		return err
	}
	return h.Machine.Remove(machine.AuthorityDir)
}
