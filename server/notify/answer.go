package notify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/files/textfile"
)

// maxRetryAfter keeps one wrong answer from silencing a destination for days.
const maxRetryAfter = time.Hour

// beginsWithFailure is for JSON that is too long to be read whole.
var beginsWithFailure = regexp.MustCompile(`^\{\s*"(ok|success)"\s*:\s*false`)

// judge returns an error unless an answer says that the message has arrived. The error repeats nothing of the body,
// which may have a secret.
func (d *Destination) judge(answer *http.Response, body []byte) error {
	status := answer.StatusCode
	err := fmt.Errorf("%s answers %d %s", d.Host(), status, http.StatusText(status))
	switch status / 100 {
	case 2:
		if problem := d.problemIn(bytes.TrimSpace(body)); problem != "" {
			err = fmt.Errorf("%w, but %s", err, problem)
			isThrottled := bytes.Contains(body, []byte("HTTP error 429")) // Microsoft Teams
			return &failure{error: err, retryAfter: retryAfter(answer.Header), isSuspect: !isThrottled}
		}
		return nil
	case 3:
		return fmt.Errorf("%w: use the URL to which it redirects", err)
	}
	f := &failure{error: err, retryAfter: retryAfter(answer.Header)}
	switch status {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		f.isRejected = true
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout: // these ask for another attempt
	default: // a firewall answers a text that it dislikes with 403, 406 or 502, and a script fails on it with 500
		f.isSuspect = true
	}
	return f
}

// problemIn finds the failures that services report with the status of a success.
func (d *Destination) problemIn(body []byte) string {
	var result struct{ OK, Success json.RawMessage } // services also put numbers and texts there
	_ = json.Unmarshal(body, &result)                // most bodies are no JSON
	text := strings.ToLower(textfile.Word(string(body)))
	isPage := strings.HasPrefix(text, "<")
	switch {
	case text == "ok (not found)": // Healthchecks
		return "does not know this check: correct the URL"
	case text == "ok (rate limited)":
		return "has ignored the request, because it gets too many: raise the delay"
	case strings.HasPrefix(text, "webhook message delivery failed"),
		strings.HasPrefix(text, "microsoft teams endpoint"):
		return "Microsoft Teams has not taken the message"
	case string(result.OK) == "false", string(result.Success) == "false", beginsWithFailure.MatchString(text):
		return "its JSON reports a failure: check the URL and the token"
	case isPage && d.Kind != Webhook && d.Kind != Heartbeat: // these two may be any URL
		return "with a web page, such as a proxy's for signing in: check the URL and the credentials"
	}
	return ""
}

// retryAfter reads seconds, or a date by the clock of the answer's sender.
func retryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return min(until.Sub(now), maxRetryAfter)
}
