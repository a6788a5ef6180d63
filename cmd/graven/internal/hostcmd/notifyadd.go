package hostcmd

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/notify"
)

// destinationPlace is a folder with destinations, or else the members of this host's cluster.
type destinationPlace struct {
	folder notify.Folder
	host   *manager.Host
}

func destinationsFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("dir", "",
		"an API server's `FOLDER` of destinations (default all of this host's cluster)")
}

func (a app) placeOfDestination(name, dir string) (destinationPlace, error) {
	if err := notify.CheckName(name); err != nil || dir != "" {
		return destinationPlace{folder: notify.Folder(dir)}, err
	}
	host, err := a.hostWithoutDir("destinations")
	return destinationPlace{folder: notify.DefaultFolder, host: host}, err
}

func (p destinationPlace) names(ctx context.Context) ([]string, error) {
	if p.host == nil {
		return p.folder.Names()
	}
	return p.host.Secrets(ctx, manager.Destination)
}

func (p destinationPlace) add(ctx context.Context, d *notify.Destination) (late []string, _ error) {
	names, err := p.names(ctx)
	switch content := d.Encode(); {
	case err != nil:
		return nil, err
	case len(names) >= notify.MaxDestinations && !slices.Contains(names, d.Name):
		return nil, fmt.Errorf("there are %d destinations, which is the limit: remove one first", len(names))
	case len(content) > smallfile.MaxSecret:
		return nil, fault.Invalidf("the destination has %d bytes: must have at most %d",
			len(content), smallfile.MaxSecret)
	case p.host == nil:
		return nil, p.folder.Write(d)
	default:
		return p.host.GiveSecret(ctx, manager.Destination.Named(d.Name), content)
	}
}

// remove reports whether the destination was there.
func (p destinationPlace) remove(ctx context.Context, name string) (found bool, late []string, err error) {
	names, err := p.names(ctx)
	switch {
	case err != nil || !slices.Contains(names, name):
		return false, nil, err
	case p.host == nil:
		return true, nil, p.folder.Remove(name)
	}
	late, err = p.host.TakeSecret(ctx, manager.Destination.Named(name))
	return true, late, err
}

// destinationFlags are the flags of `notify add`.
type destinationFlags struct {
	notify.Destination
	severity, passwordFile, tokenFile, caFile string
}

func (a app) newNotifyAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add NAME KIND URL",
		Short: "Add a destination, or replace it",
		Long: `Add a destination, or replace it. On a host that ` + "`graven cluster`" + ` has set up,
all present and future API servers get it. Elsewhere, name a server's folder,
and copy the file to the other servers.

  KIND          URL
  mail          smtp://HOST[:PORT] with STARTTLS, or smtps://HOST[:PORT]
  slack         an incoming webhook of Slack, or of a compatible service
  ntfy          https://HOST/TOPIC
  alertmanager  http://HOST:9093
  webhook       any URL, which gets JSON
  heartbeat     any URL, which gets a GET each minute while the cluster works

Many URLs are secrets. With - as the URL, the command reads standard input.`,
		Example: `  graven notify add ops mail smtp://mail.example.com --user graven \
    --password-file pw --from graven@example.com --to ops@example.com
  graven notify add chat slack - < webhook-url
  graven notify add phone ntfy https://ntfy.example.com/ops --severity critical
  graven notify add alive heartbeat https://health.example.com/ping/1234`,
		Args: ui.Exactly("NAME", "KIND", "URL"),
	}
	var fl destinationFlags
	f, dir := cmd.Flags(), destinationsFlag(cmd)
	f.StringVar(&fl.From, "from", "", "the sender's `ADDRESS`, for mail")
	f.Var((*addressesValue)(&fl.To), "to", "the receivers' `ADDRESSES`, for mail, separated by commas")
	f.StringVar(&fl.Helo, "helo", "", "`NAME` to greet the mail server with (default each host's full name or address)")
	f.StringVar(&fl.User, "user", "", "`NAME` for SMTP, or for HTTP's basic authentication")
	f.StringVar(&fl.passwordFile, "password-file", "", "`FILE` with the password of --user; - for standard input")
	f.StringVar(&fl.tokenFile, "bearer-file", "", "`FILE` with a bearer token for the URL; - for standard input")
	f.StringVar(&fl.caFile, "ca", "", "`FILE` with the authority of the destination (default the system's)")
	f.BoolVar(&fl.NoTLS, "no-tls", false, "send mail without STARTTLS, to a relay that takes no password")
	f.StringVar(&fl.severity, "severity", "warning", "lowest `SEVERITY` to tell: warning or critical")
	ui.DurationVar(f, &fl.Delay, "delay", notify.DefaultDelay,
		"how long an incident must last, and be over, before a message; for a heartbeat, the interval")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		place, err := a.placeOfDestination(args[0], *dir)
		if err != nil {
			return err
		}
		d, err := fl.destination(a.In, args[0], args[1], args[2])
		if err != nil {
			return fault.Invalidf("%s", err)
		}
		late, err := place.add(cmd.Context(), d)
		if err != nil {
			return err
		}
		a.WarnLate(late)
		ui.Note(a.Err, "note: `graven notify test %s` sends a message", d.Name)
		return a.ShowValue(map[string]any{"name": d.Name, "file": place.folder.Path(d.Name)},
			func(t *ui.Table) { t.Row("added", d.Name) })
	}
	return cmd
}

// addressesValue leaves the commas to the parser of addresses, because a quoted name may contain one.
type addressesValue []string

// Set implements pflag.Value. It also takes the CSV of other lists, and several lines.
func (v *addressesValue) Set(text string) error {
	for line := range strings.Lines(text) {
		if fields, err := csv.NewReader(strings.NewReader(line)).Read(); err == nil {
			line = strings.Join(fields, ",")
		}
		if line = strings.Trim(line, ", \r\n"); line != "" {
			*v = append(*v, line)
		}
	}
	return nil
}

// Collects implements [ui.Collector].
func (*addressesValue) Collects() {}

// String implements pflag.Value.
func (v *addressesValue) String() string { return strings.Join(*v, ",") }

// Type implements pflag.Value.
func (*addressesValue) Type() string { return "stringSlice" }

func (fl *destinationFlags) destination(in io.Reader, name, kind, url string) (*notify.Destination, error) {
	d := fl.Destination
	d.Name, d.URL, d.Kind, d.Severity = name, url, notify.Kind(kind), openapi.Severity(fl.severity)
	if d.Delay <= 0 {
		return nil, fmt.Errorf("--delay is %v: must be 1s to 24h", d.Delay)
	}
	urlFile := ""
	if url == "-" {
		urlFile = url
	}
	files := []string{urlFile, fl.passwordFile, fl.tokenFile, fl.caFile}
	for i, to := range []*string{&d.URL, &d.Password, &d.Token, &d.CA} {
		if files[i] == "" {
			continue
		}
		if files[i] == "-" && slices.Contains(files[i+1:], "-") {
			return nil, errors.New("two values are to come from standard input: put one into a file")
		}
		text, err := readSecretText(in, files[i])
		if err != nil {
			return nil, err
		}
		*to = text
	}
	return &d, d.Check()
}

// readSecretText returns the text of a file, or of standard input for "-", without the white space around it.
func readSecretText(in io.Reader, file string) (_ string, err error) {
	var content []byte
	if file == "-" {
		file = "standard input"
		content, err = io.ReadAll(io.LimitReader(in, smallfile.MaxSecret+1))
	} else {
		content, err = smallfile.Read(file, smallfile.MaxSecret)
	}
	if err != nil {
		return "", err
	}
	if content, err = textfile.Decode(content); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	text := strings.TrimSpace(string(content))
	if text == "" {
		return "", fmt.Errorf("%s is empty", file)
	}
	return text, nil
}

func (a app) newNotifyRm() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "rm NAME",
		Short:   "Remove a destination",
		Long:    "Remove a destination. It gets no more messages, not even the ends of incidents.",
		Example: `  graven notify rm chat`,
		Args:    ui.Exactly("NAME"),
	}
	dir := destinationsFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, name := cmd.Context(), args[0]
		place, err := a.placeOfDestination(name, *dir)
		if err != nil {
			return err
		}
		found, late, err := place.remove(ctx, name)
		if err == nil && !found {
			err = a.forgetDestination(ctx, place, name)
		}
		if err != nil {
			return err
		}
		a.WarnLate(late)
		return a.ShowRemoved("name", name)
	}
	return cmd
}

// forgetDestination deletes the record of a destination whose files are gone. While a sender runs, it does so itself.
func (a app) forgetDestination(ctx context.Context, place destinationPlace, name string) error {
	if place.host != nil {
		if _, err := a.api(place.host); err != nil {
			return err
		}
	}
	list, err := a.listDestinations(ctx)
	if err != nil {
		return fmt.Errorf("there is no destination %s in %s, and the API can't be asked: %w", name, place.folder, err)
	}
	if !slices.ContainsFunc(list.Items, func(d openapi.Destination) bool { return d.Name == name && d.Sender == "" }) {
		return fault.WithHint(fmt.Errorf("there is no destination %s in %s", name, place.folder),
			"`graven notify ls` lists the destinations, and the API servers that have them")
	}
	api, err := a.Client()
	if err != nil {
		return err
	}
	_, err = apicall.Checked(api.ForgetDestinationWithResponse(ctx, name))
	return err
}
