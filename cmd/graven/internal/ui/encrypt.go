package ui

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/volume/manage"
)

// EncryptFlags adds --encrypt and --master-key, and returns the function that puts them into options.
func EncryptFlags(f *pflag.FlagSet) func(*manage.CreateOptions) {
	on := f.Bool("encrypt", false, "encrypt the volume (default as its origin, or the servers' --encrypt-volumes)")
	key := f.String("master-key", "",
		"encrypt the volume under the master key with this `NAME` (default its origin's, or the servers')")
	return func(o *manage.CreateOptions) {
		if o.MasterKey = strings.TrimSpace(*key); f.Changed("encrypt") {
			o.Encrypt = on
		} else if f.Changed("master-key") { // an empty variable in a script must not make a plain volume
			o.Encrypt = new(true)
		}
	}
}
