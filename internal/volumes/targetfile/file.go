package targetfile

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"
	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/volumes/limits"
)

// File is all that a process needs to use a backup target.
type File struct {
	Name string `yaml:"-"`
	// URL is that of a folder or a bucket, and StoreID the content of its marker.
	URL     string `yaml:"url"`
	StoreID string `yaml:"store-id"`
	// Without S3 keys, each process uses those of its environment.
	AccessKeyID     string `yaml:"access-key-id,omitempty"`
	SecretAccessKey string `yaml:"secret-access-key,omitempty"`
	// Identity is an X25519 identity of age, which decrypts the backups.
	Identity string `yaml:"identity"`
	// Bandwidth limits each backup. It is written like a volume's limit.
	Bandwidth string `yaml:"bandwidth,omitempty"`
	// CA has the authorities of the S3 server's certificate, in PEM, in place of the system's. It is no path, so that
	// the file suffices on any host.
	CA string `yaml:"ca,omitempty"`
}

// BytesPerSecond returns the value of Bandwidth, or 0 for no limit.
func (f File) BytesPerSecond() (int64, error) {
	var c limits.Change
	if err := limits.Parse(&c, "bandwidth", cmp.Or(f.Bandwidth, "none")); err != nil {
		return 0, fmt.Errorf("bandwidth %w", err)
	}
	return *c.BytesPerSecond, nil
}

// String returns the target's name, so that no log gets a secret.
func (f File) String() string { return f.Name }

var namePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,39}$`)

// CheckName returns an error unless a target can have the name.
func CheckName(name string) error {
	if !namePattern.MatchString(name) {
		return fault.Invalidf("the target is called %.80q: its name must have 1 to 40 of a-z 0-9 . _ -", name)
	}
	return nil
}

// NewKey returns the key of a new target. It is of the kind that the age of every distribution reads, so that a
// backup can be restored without Graven. Its public half is stored nowhere.
func NewKey() (*age.X25519Identity, error) {
	return age.GenerateX25519Identity() //nolint:staticcheck // the hybrid keys need a recent age
}

// lineInError finds the only part of a YAML error that can't be a secret.
var lineInError = regexp.MustCompile(`line \d+`)

// Parse reads the file of the target with a name.
func Parse(name string, content []byte) (*File, error) {
	content, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	f, d := &File{Name: name}, yaml.NewDecoder(bytes.NewReader(content))
	d.KnownFields(true)
	if err := d.Decode(f); err != nil {
		return nil, fmt.Errorf("%s is not NAME: VALUE with url, store-id, access-key-id, secret-access-key, "+
			"identity, bandwidth or ca", cmp.Or(lineInError.FindString(err.Error()), "line 1"))
	}
	switch _, err := age.ParseX25519Identity(f.Identity); {
	case f.URL == "" || f.StoreID == "":
		return nil, errors.New("url or store-id is missing")
	case (f.AccessKeyID == "") != (f.SecretAccessKey == ""):
		return nil, errors.New("it has only one of access-key-id and secret-access-key")
	case err != nil:
		return nil, errors.New("identity is missing, incomplete or mistyped")
	}
	if _, err := f.BytesPerSecond(); err != nil {
		return nil, err
	}
	if f.CA != "" {
		if err := CheckCA(f.CA); err != nil {
			return nil, fmt.Errorf("ca %w", err)
		}
	}
	return f, nil
}

// CheckCA returns an error unless a text can be [File.CA].
func CheckCA(text string) error {
	switch {
	case len(text) > smallfile.MaxSecret/2: // the file must stay readable
		return fmt.Errorf("has more than %d bytes: keep only the server's authority", smallfile.MaxSecret/2)
	case strings.Contains(text, "PRIVATE KEY"):
		return errors.New("has a private key, which all hosts would get: keep only the certificates")
	case !x509.NewCertPool().AppendCertsFromPEM([]byte(text)):
		return errors.New("must contain a certificate in PEM, from its BEGIN line to its END line")
	}
	return nil
}

// Encode returns the file's content.
func (f File) Encode() []byte {
	b, err := yaml.Marshal(f)
	if err != nil {
		panic(err) // it has only strings
	}
	const comment = "# A backup target of Graven. Keep a copy in a safe place: no backup can be read without it.\n"
	return append([]byte(comment), b...)
}

// Read reads a file at any path. The target is named after the file.
func Read(path string) (*File, error) {
	content, err := smallfile.Read(path, smallfile.MaxSecret)
	if err != nil {
		return nil, fmt.Errorf("read the target's file: %w", err)
	}
	f, err := Parse(strings.TrimSuffix(filepath.Base(path), suffix), content)
	if err != nil {
		return nil, fault.WithHint(fmt.Errorf("read %s: %w", path, err), "correct the file, or copy it again")
	}
	return f, nil
}
