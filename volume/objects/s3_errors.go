package objects

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
)

// failed names the object in an error, and adds what kind of error it is.
func (s *S3) failed(ctx context.Context, what, name string, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx) // says that the time was over, and for what
	}
	place := Location{Bucket: s.at.Bucket, Prefix: s.prefix + name}
	text := s.explain(err)
	if answer := (minio.ErrorResponse{}); errors.As(err, &answer) {
		text = answered{text, answer}
	}
	return fmt.Errorf("%s %s: %w", what, place, text)
}

// answered is an error that an answer of the S3 server has caused.
type answered struct {
	error
	answer minio.ErrorResponse
}

// Unwrap returns both.
func (e answered) Unwrap() []error { return []error{e.error, e.answer} }

// explain says what an answer of the S3 server means, and what to do about it.
func (s *S3) explain(err error) error {
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) {
		return s.explainConnection(err)
	}
	if answer.XMLName.Local == "" && answer.StatusCode != http.StatusInsufficientStorage {
		// A proxy's page, for example. The client made up a code: for status 404 that the object doesn't exist.
		return fmt.Errorf("%s answered with status %d (%s), but not as an S3 server does: check the endpoint, and proxies before it",
			s.at.Endpoint, answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	said := fmt.Sprintf("%s (%s)", strings.TrimSuffix(answer.Error(), "."), answer.Code)
	if isQuotaOfGarage(answer) {
		return fmt.Errorf("%w: %s", ErrFull, said)
	}
	switch answer.Code {
	case "InvalidObjectState":
		return fmt.Errorf("%w: %s; restore it, and exempt the place from lifecycle rules", ErrArchived, said)
	case minio.NoSuchKey:
		return ErrNotExist
	case minio.NoSuchBucket:
		return fmt.Errorf("%w: %s has no bucket %s; create it, or check the endpoint", ErrNoStore, s.at.Endpoint, s.at.Bucket)
	case "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "QuotaExceeded", "InsufficientStorage":
		return fmt.Errorf("%w: %s", ErrFull, said)
	case minio.AccessDenied, "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken":
		s.keys.Expire() // they may have been replaced in the file
		return fmt.Errorf("%w: %s: check the S3 keys and what they permit; %s", ErrDenied, said,
			cmp.Or(s.keysHint, keysAreReadFrom))
	case "RequestTimeTooSkewed":
		return fmt.Errorf("%s: set this host's clock, or the S3 server's", said)
	}
	switch {
	case answer.StatusCode == http.StatusInsufficientStorage:
		return fmt.Errorf("%w: %s", ErrFull, said)
	case answer.Region != "" && answer.Region != s.at.Region:
		return fmt.Errorf("%s: the bucket is in the region %s, not %s; give the store's location with region=%s",
			said, answer.Region, s.at.Region, answer.Region)
	}
	if answer.StatusCode == http.StatusInternalServerError {
		return fmt.Errorf("%w: %s", errBroken, said)
	}
	return errors.New(said)
}

// isQuotaOfGarage recognizes a full bucket that only the message tells from wrong keys.
func isQuotaOfGarage(answer minio.ErrorResponse) bool {
	return answer.Code == minio.AccessDenied && strings.Contains(strings.ToLower(answer.Message), "quota is reached")
}

// explainConnection says what to do when there was no answer.
func (s *S3) explainConnection(err error) error {
	if sent := (*url.Error)(nil); errors.As(err, &sent) {
		err = sent.Err // the URL is named already
	}
	var unknown x509.UnknownAuthorityError
	switch step, _ := errors.AsType[*net.OpError](err); {
	case errors.As(err, &unknown) && step != nil && step.Op == "proxyconnect":
		return fmt.Errorf("%w; if the certificate of the proxy is right, add its authority's to the file in "+
			"$SSL_CERT_FILE, or for a backup target to that of `graven target init --ca`", err)
	case errors.As(err, &unknown):
		return fmt.Errorf("%w; if the certificate of %s is right, name a file with its authority's in "+
			"$SSL_CERT_FILE, or for a backup target with `graven target init --ca`", err, s.at.Endpoint)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w; give the endpoint as http://, not %s", err, s.at.Endpoint)
	}
	return err
}
