package objects

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Kubernetes secrets end with a newline, and `docker run --env-file` keeps quotes.
func TestS3VariablesHoweverTheyAreSet(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"%\n", "%\r\n", " % ", `"%"`, "'%'\r", "\uFEFF%"} {
		set := func(variables ...string) func(string) string {
			return func(name string) string { return strings.Replace(form, "%", env(variables...)(name), 1) }
		}
		for want, variables := range map[string][]string{
			"x y z": {"AWS_ACCESS_KEY_ID=x", "AWS_SECRET_ACCESS_KEY=y", "AWS_SESSION_TOKEN=z"},
			"m n ":  {"MINIO_ROOT_USER=m", "MINIO_ROOT_PASSWORD=n"},
		} {
			v, err := (&keys{getenv: set(variables...)}).Retrieve()
			if got := v.AccessKeyID + " " + v.SecretAccessKey + " " + v.SessionToken; err != nil || got != want {
				t.Errorf("%q as %q gives %q, %v", variables, form, got, err)
			}
		}
		if got := (&keys{getenv: set("AWS_CONFIG_FILE=/a")}).path("AWS_CONFIG_FILE", "config"); got != "/a" {
			t.Errorf("a file as %q is %q", form, got)
		}
		l, err := Location{Bucket: "disks"}.Complete(set("AWS_ENDPOINT_URL=http://127.0.0.1:9", "AWS_REGION=r1"))
		if err != nil || l.Endpoint != "http://127.0.0.1:9" || l.Region != "r1" {
			t.Errorf("endpoint and region as %q: %+v, %v", form, l, err)
		}
	}
	_, err := (&keys{getenv: env("AWS_ACCESS_KEY_ID=x", "AWS_SECRET_ACCESS_KEY=hush\nhush")}).Retrieve()
	if err == nil || !strings.Contains(err.Error(), "$AWS_SECRET_ACCESS_KEY") || strings.Contains(err.Error(), "hush") {
		t.Errorf("a key with two lines: %v", err)
	}
}

// `rclone serve s3` refuses to send the last N bytes of a shorter object.
func TestS3RefusesLongTails(t *testing.T) {
	t.Parallel()
	id := newUUID()
	stored := map[string]string{markerName: id + "\n", "empty": "", "short": "abc", "long": "0123456789"}
	s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content := stored[strings.TrimPrefix(r.URL.Path, "/disks/")]
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		if last, ok := strings.CutPrefix(r.Header.Get("Range"), "bytes=-"); ok {
			n, _ := strconv.Atoi(last)
			if n > len(content) {
				w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
				_, _ = io.WriteString(w, `<Error><Code>InvalidRange</Code></Error>`)
				return
			}
			w.Header().Set("Content-Range", "bytes")
			content = content[len(content)-n:]
		}
		_, _ = io.WriteString(w, content)
	})), env("AWS_ACCESS_KEY_ID=x", "AWS_SECRET_ACCESS_KEY=y"))
	if err := s.recognize(t.Context(), id); err != nil {
		t.Error(err)
	}
	for name, want := range map[string]string{"empty": "", "short": "abc", "long": "6789"} {
		if got, err := s.Tail(t.Context(), name, 4); err != nil || string(got) != want {
			t.Errorf("the end of %s is %q, %v", name, got, err)
		}
	}
}
