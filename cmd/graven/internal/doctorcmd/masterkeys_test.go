package doctorcmd

import (
	"testing"

	"github.com/gravenio/graven/internal/auth/masterkey"
)

func TestKeyBesideTheData(t *testing.T) {
	t.Parallel()
	d, keys, data := &doctor{}, masterkey.Folder(t.TempDir()), t.TempDir()
	d.keysBesideData(keys, []string{data})
	if err := keys.Add("a", masterkey.New()); err != nil {
		t.Fatal(err)
	}
	d.keysBesideData(keys, []string{"", "/proc", "cluster://"})
	d.keysBesideData(keys, []string{"/proc", data})
	if len(d.checks) != 2 || d.checks[0].State != checkOK || d.checks[1].State != checkWarning {
		t.Errorf("%+v", d.checks)
	}
}
