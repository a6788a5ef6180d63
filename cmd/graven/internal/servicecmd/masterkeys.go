package servicecmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/server"
)

// keyFlags adds the flags about master keys, except their folder.
func keyFlags(f *pflag.FlagSet, o *server.KeyOptions) {
	f.BoolVar(&o.Encrypt, "encrypt-volumes", false, "encrypt new volumes, unless they are created with --encrypt=false")
	f.StringVar(&o.Default, "default-master-key", masterkey.DefaultName,
		"`NAME` of the master key for new encrypted volumes")
	f.StringVar(&o.Transit, "transit", "",
		"`URL` of the transit engine of OpenBao or Vault, which has the master keys transit:NAME")
	f.StringVar(&o.TransitTokenFile, "transit-token-file", "", "`FILE` with the token for --transit")
	f.StringVar(&o.TransitCA, "transit-ca", "", "`FILE` with the authority of --transit (default the system's)")
}

// masterKeys returns the folder with the master keys. A new folder gets a key.
func (f *devFolder) masterKeys() (string, error) {
	dir := filepath.Join(f.path, "master-keys")
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return dir, err
	}
	return dir, masterkey.Folder(dir).Add(masterkey.DefaultName, masterkey.New())
}
