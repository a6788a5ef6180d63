package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

const (
	alertsPath = "/api/v2/alerts"
	// alertLife is how long Alertmanager keeps an alert that is not repeated. It is long, so that a dead cluster's
	// alerts are not called resolved.
	alertLife = 24 * time.Hour
	// maxSkew is how far Alertmanager's clock may differ from ours, before the alerts are dated by its clock.
	maxSkew = 5 * time.Second
	// These limit the reading of an answer's body.
	bodyTime = 2 * time.Second
	maxBody  = 4096
	// maxChatText is the limit of Discord, which takes Slack's format and refuses a longer message.
	maxChatText = 2000
)

// sendRequest repeats its alerts for an Alertmanager whose clock differs. Alertmanager confirms an end that lies in its
// future, but keeps the later end of the open alert.
func (d *Destination) sendRequest(ctx context.Context, m *message, from Origin) error {
	now := time.Now()
	theirs, err := d.exchange(ctx, m, from, now)
	if err == nil && d.Kind == Alertmanager && !theirs.IsZero() && theirs.Sub(now).Abs() > maxSkew {
		_, err = d.exchange(ctx, m, from, theirs)
	}
	return err
}

// exchange makes one request. It returns the date of the answer, or zero.
func (d *Destination) exchange(
	ctx context.Context, m *message, from Origin, now time.Time,
) (date time.Time, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, err := d.request(ctx, m, from, now)
	if err != nil {
		return date, errors.New("the URL is invalid")
	}
	r.Header.Set("User-Agent", "graven")
	if d.Token != "" {
		r.Header.Set("Authorization", "Bearer "+d.Token)
	} else if d.User != "" {
		r.SetBasicAuth(d.User, d.Password)
	}
	proxy, err := http.ProxyFromEnvironment(r)
	if proxy = cmp.Or(d.proxy, proxy); err != nil {
		return date, err
	}
	defer func() {
		if err != nil && proxy != nil { // the proxy's refusal looks like the destination's
			err = fmt.Errorf("through the proxy %s: %w", proxy.Host, err)
		}
	}()
	config := d.tlsConfig()
	config.ServerName = "" // a proxy has another name
	// A transport follows no redirect, which would turn a POST into a GET, and could pass the secrets on.
	transport := &http.Transport{
		Proxy: http.ProxyURL(proxy), DialContext: d.connect, TLSClientConfig: config, DisableKeepAlives: true,
	}
	answer, err := transport.RoundTrip(r)
	if err != nil {
		return date, err
	}
	defer answer.Body.Close()
	defer time.AfterFunc(bodyTime, cancel).Stop()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, maxBody)) // without a body, the status decides
	date, _ = http.ParseTime(answer.Header.Get("Date"))
	return date, d.judge(answer, body)
}

func (d *Destination) request(ctx context.Context, m *message, from Origin, now time.Time) (*http.Request, error) {
	switch d.Kind {
	case Heartbeat:
		return http.NewRequestWithContext(ctx, http.MethodGet, d.URL, nil)
	case Ntfy:
		return ntfyRequest(ctx, d.URL, m, from)
	case Slack:
		// These three characters begin Slack's links and mentions.
		escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
		text := words.Abridge(escape.Replace(m.subject(from)+"\n"+m.body(from)), maxChatText)
		return postJSON(ctx, d.URL, map[string]any{"text": text, "mrkdwn": false, "unfurl_links": false})
	case Alertmanager:
		return postJSON(ctx, alertsURL(d.url), alertsOf(m, from, now))
	default:
		return postJSON(ctx, d.URL, struct {
			*message
			Origin
			Title string `json:"title"`
			Text  string `json:"text"`
		}{m, from, m.subject(from), m.body(from)})
	}
}

func postJSON(ctx context.Context, to string, body any) (*http.Request, error) {
	text, _ := json.Marshal(body) // plain types
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(text))
	if err == nil {
		r.Header.Set("Content-Type", "application/json")
	}
	return r, err
}

func ntfyRequest(ctx context.Context, topic string, m *message, from Origin) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, topic, strings.NewReader(m.body(from)))
	if err != nil {
		return nil, err
	}
	priority, icon := "high", "warning"
	switch {
	case m.Event == ended || m.Event == testOnly:
		priority, icon = "default", "white_check_mark"
	case m.Severity == openapi.SeverityCritical:
		priority, icon = "urgent", "rotating_light"
	}
	r.Header.Set("Title", mime.BEncoding.Encode("utf-8", m.subject(from)))
	r.Header.Set("Priority", priority)
	r.Header.Set("Tags", icon)
	return r, nil
}

func alertsURL(u *url.URL) string {
	if strings.HasSuffix(strings.TrimRight(u.Path, "/"), alertsPath) {
		return u.JoinPath(".").String() // drops a last slash
	}
	return u.JoinPath(alertsPath).String()
}

// alert is a postableAlert of Alertmanager's API.
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

// alertsOf returns a message's alert. Labels identify an alert, so an update with other labels ends the former alert.
func alertsOf(m *message, from Origin, now time.Time) []alert {
	one := func(kind openapi.AlarmKind, severity openapi.Severity, lasts time.Duration) alert {
		return alert{
			Labels: map[string]string{
				"alertname": "GravenIncident", "cluster": from.ClusterID, "incident": m.ID,
				"kind": string(kind), "severity": string(severity),
			},
			Annotations: map[string]string{
				"summary": m.Summary, "description": strings.TrimSpace(m.Detail + "\n" + m.remedy()),
				"runbook_url": guide + string(kind),
			},
			// Alertmanager refuses an alert that ends before it starts, and another server's clock may be ahead.
			StartsAt: now.Add(min(m.Began.Sub(now), lasts, 0)), EndsAt: now.Add(lasts),
		}
	}
	const over = -2 * maxSkew
	switch {
	case m.Event == ended:
		return []alert{one(m.Kind, m.Severity, over)}
	case m.Event == testOnly:
		return []alert{one(m.Kind, m.Severity, 2*time.Minute)} // it outlasts the usual group_wait
	case m.Event == updated && (m.FormerKind != m.Kind || m.FormerSeverity != m.Severity):
		return []alert{one(m.Kind, m.Severity, alertLife), one(m.FormerKind, m.FormerSeverity, over)}
	}
	return []alert{one(m.Kind, m.Severity, alertLife)}
}
