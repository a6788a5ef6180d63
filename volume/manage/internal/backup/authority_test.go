package backup

import (
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/test/miniotest"
)

func TestPrivateAuthority(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts an S3 server")
	}
	w, ctx, s3, files := newWorld(t), t.Context(), miniotest.Start(t), targetfile.Folder(t.TempDir())
	s3.MakeLockedBucket(t, "private")
	t.Setenv("AWS_ACCESS_KEY_ID", s3.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretKey)
	plain, err := url.Parse(s3.Endpoint)
	w.must(err)
	secure := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(plain))
	defer secure.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))
	place := "s3://private?endpoint=" + secure.URL

	_, err = Init(ctx, files, "t", place)
	w.want(strings.Contains(fmt.Sprint(err), "--ca"), "an unknown authority: %v", err)
	_, err = InitWithCA(ctx, files, "t", "s3://private?endpoint="+s3.Endpoint, ca)
	w.want(err != nil, "an endpoint without TLS has got an authority")
	for range 2 { // a new file, and then a file without S3 keys that lacks the authority
		w.must(errorOf(InitWithCA(ctx, files, "t", place, ca)))
		f, err := files.Read("t")
		w.must(err)
		target, err := Open(ctx, f)
		w.must(err)
		target.Close()
		f.CA, f.AccessKeyID, f.SecretAccessKey = "", "", ""
		w.must(files.Write(f))
	}
}
