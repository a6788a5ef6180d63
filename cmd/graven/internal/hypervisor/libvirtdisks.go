package hypervisor

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gravenio/graven/volume/gateway/socket"
)

// DomainDisks are the volumes that a domain uses at the sockets of their units.
type DomainDisks struct {
	Volumes   []string
	Impatient map[string]bool // by volume: QEMU fails requests while it is not connected
}

// ReadDisks reads the XML of a domain, or of one disk. A volume may also be the backing store of an
// overlay.
func ReadDisks(in io.Reader) (DomainDisks, error) {
	d := DomainDisks{Impatient: map[string]bool{}}
	for text := xml.NewDecoder(io.LimitReader(in, maxDomain)); ; {
		token, err := text.Token()
		if errors.Is(err, io.EOF) {
			return d, nil
		}
		switch e, _ := token.(xml.StartElement); e.Name {
		case xml.Name{Local: "metadata"}: // of other programs
			err = text.Skip()
		case xml.Name{Local: "source"}:
			var s diskSource
			err = text.DecodeElement(&s, &e)
			if name := s.volume(); name != "" && !slices.Contains(d.Volumes, name) {
				d.Volumes, d.Impatient[name] = append(d.Volumes, name), s.Reconnect.Delay == "" || s.Reconnect.Delay == "0"
			}
		}
		if err != nil {
			return d, fmt.Errorf("read the domain's XML: %w", err)
		}
	}
}

type diskSource struct {
	Protocol string `xml:"protocol,attr"`
	Name     string `xml:"name,attr"`
	Host     struct {
		Socket string `xml:"socket,attr"`
	} `xml:"host"`
	Reconnect struct {
		Delay string `xml:"delay,attr"`
	} `xml:"reconnect"`
}

// volume returns the name of the volume behind the source. It returns "" for any other source,
// including a snapshot.
func (s diskSource) volume() string {
	name, ok := strings.CutPrefix(filepath.Dir(s.Host.Socket), "/run/graven-")
	if !ok || s.Protocol != "nbd" || s.Name != name && s.Name != "" || s.Host.Socket != socket.OfUnit(name) {
		return ""
	}
	return name
}
