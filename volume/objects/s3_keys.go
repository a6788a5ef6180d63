package objects

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

const keysAreReadFrom = "S3 keys are read from $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or from the file ~/.aws/credentials"

// keys finds the keys for S3 where other S3 programs have them: in the environment, then in the AWS
// credentials file. It asks no other host for keys, and runs no program.
type keys struct {
	getenv func(string) string
	read   bool
}

// variable returns a variable without the newline of a Kubernetes secret, quotes, and the like.
func (k *keys) variable(name string) string { return textfile.Word(k.getenv(name)) }

// Retrieve implements credentials.Provider.
func (k *keys) Retrieve() (credentials.Value, error) {
	v := credentials.Value{SignerType: credentials.SignatureV4}
	for _, names := range [][3]string{
		{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"},
		{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"},
		{"MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"},
	} {
		v.AccessKeyID, v.SecretAccessKey = k.variable(names[0]), k.variable(names[1])
		if v.AccessKeyID != "" && v.SecretAccessKey != "" {
			if names[2] != "" {
				v.SessionToken = cmp.Or(k.variable("AWS_SECURITY_TOKEN"), k.variable(names[2]))
			}
			for _, name := range names {
				if strings.ContainsFunc(k.variable(name), unicode.IsControl) {
					return credentials.Value{}, fmt.Errorf("$%s has several lines, or a control character: set it to the key alone", name)
				}
			}
			k.read = true
			return v, nil
		}
	}
	err := k.readFile(&v)
	k.read = err == nil
	return v, err
}

// readFile reads the keys of the profile, first in the AWS credentials file, then in the config file.
func (k *keys) readFile(v *credentials.Value) error {
	profile := cmp.Or(k.variable("AWS_PROFILE"), k.variable("AWS_DEFAULT_PROFILE"), "default")
	var seen []string
	for _, f := range [][2]string{{"AWS_SHARED_CREDENTIALS_FILE", "credentials"}, {"AWS_CONFIG_FILE", "config"}} {
		path := k.path(f[0], f[1])
		text, err := smallfile.Read(path, smallfile.MaxText)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read the S3 keys: %w", err)
		}
		p, err := awsProfile(text, profile)
		if err != nil {
			return fmt.Errorf("read the S3 keys in %s: %w", path, err)
		}
		seen = append(seen, path)
		v.AccessKeyID, v.SecretAccessKey = p["aws_access_key_id"], p["aws_secret_access_key"]
		v.SessionToken = cmp.Or(p["aws_security_token"], p["aws_session_token"])
		if v.AccessKeyID != "" && v.SecretAccessKey != "" {
			return nil
		}
	}
	if len(seen) == 0 {
		return errors.New("no keys for S3 were found; " + keysAreReadFrom)
	}
	return fmt.Errorf("the file %s has no S3 keys for the profile %q: add aws_access_key_id and aws_secret_access_key, or set $AWS_PROFILE", seen[0], profile)
}

// path returns where a file of the AWS tools is.
func (k *keys) path(variable, name string) string {
	home := filepath.Join("/", k.variable("HOME")) // absolute, also without a home
	path := k.variable(variable)
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return filepath.Join(home, rest)
	}
	return cmp.Or(path, filepath.Join(home, ".aws", name))
}

// RetrieveWithCredContext implements credentials.Provider.
func (k *keys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider.
func (k *keys) IsExpired() bool { return !k.read }

// Keys are the S3 keys for one store. Without an ID, they stand for the keys of the environment.
type Keys struct {
	ID, Secret string
	// From tells the user where to correct them.
	From string
	// CA has the authorities of the server's certificate, in PEM; "" for those of the system.
	CA string
}

// LastingKeys returns the keys of the environment, or zero if there are none, or if they expire.
func LastingKeys() Keys {
	v, err := (&keys{getenv: os.Getenv}).Retrieve()
	if err != nil || v.SessionToken != "" {
		return Keys{}
	}
	return Keys{ID: v.AccessKeyID, Secret: v.SecretAccessKey}
}

// Open is [Open] with these keys.
func (k Keys) Open(ctx context.Context, l Location, id string) (Store, error) {
	if l.Dir != "" {
		return Open(ctx, l, id)
	}
	s, err := k.connect(l)
	if err != nil {
		return nil, err
	}
	if err := s.recognize(ctx, id); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Create is [Create] with these keys.
func (k Keys) Create(ctx context.Context, l Location) (id string, _ error) {
	if l.Dir != "" {
		return Create(ctx, l)
	}
	s, err := k.connect(l)
	if err != nil {
		return "", err
	}
	defer s.Close()
	return s.create(ctx, "")
}

func (k Keys) connect(l Location) (*S3, error) {
	getenv, hint := os.Getenv, ""
	if k.ID != "" {
		given := map[string]string{"AWS_ACCESS_KEY_ID": k.ID, "AWS_SECRET_ACCESS_KEY": k.Secret}
		getenv, hint = func(name string) string { return given[name] }, "they are in "+k.From
	}
	s, err := newS3(l, getenv)
	if err != nil {
		return nil, err
	}
	s.keysHint = hint
	if config := s.transport.TLSClientConfig; config != nil && k.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(k.CA)) // without a certificate, no server is trusted
	}
	return s, nil
}
