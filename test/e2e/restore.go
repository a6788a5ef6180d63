package e2e

import (
	"os"
)

// CopyEtcd copies the data folder of the site's etcd.
func (s *Site) CopyEtcd(to string) {
	s.T.Helper()
	m := s.Etcd()[0]
	s.OK(m.Stop())
	s.OK(os.CopyFS(to, os.DirFS(m.Dir)))
	s.OK(s.StartEtcd(s.Ctx()))
}

// PutEtcdBack ends the site's etcd and puts a copy in the place of its data folder.
func (s *Site) PutEtcdBack(copied string) {
	s.T.Helper()
	m := s.Etcd()[0]
	s.OK(m.Kill())
	s.RemoveAll(m.Dir)
	s.OK(os.CopyFS(m.Dir, os.DirFS(copied)))
}
