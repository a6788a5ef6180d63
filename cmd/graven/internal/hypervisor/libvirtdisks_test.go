package hypervisor

import (
	"fmt"
	"strings"
	"testing"
)

func TestReadDisks(t *testing.T) {
	t.Parallel()
	source := func(name, socket string) string {
		return fmt.Sprintf("<source protocol='nbd' name='%s'><host transport='unix' socket='%s'/></source>", name, socket)
	}
	v1, short, long := source("v1", "/run/graven-v1/v1.sock"), strings.Repeat("s", 44), strings.Repeat("l", 45)
	v2 := source("v2", "/run/graven-v2/v2.sock")
	all := v2 + v1 + v2 + source(short, "/run/graven-"+short+"/"+short+".sock")
	for xml, want := range map[string]string{
		"<domain>" + all + "</domain>": "v2 v1 " + short,
		"<disk>" + v1 + "</disk>":      "v1",
		"<disk><source file='/a'/><backingStore>" + v1 + "</backingStore></disk>": "v1",
		source("", "/run/graven-v1/v1.sock"):                                      "v1",
		source(long, "/run/graven-"+long+"/volume.sock"):                          long,
		source(short, "/run/graven-"+short+"/volume.sock"):                        "",
		source("v1@monday", "/run/graven-v1/v1.sock"):                             "",
		source("v1", "/run/graven/v1.sock"):                                       "",
		source("v1", "/run/graven-v1/other.sock"):                                 "",
		strings.Replace(v1, "nbd", "gluster", 1):                                  "",
		"<metadata>" + v1 + "</metadata>":                                         "",
	} {
		if d, err := ReadDisks(strings.NewReader(xml)); err != nil || strings.Join(d.Volumes, " ") != want {
			t.Errorf("%s: %q, %v, want %q", xml, d.Volumes, err, want)
		}
	}
}

func FuzzReadDisks(f *testing.F) {
	f.Add("<disk><source protocol='nbd' name='v1'><host socket='/run/graven-v1/v1.sock'/><reconnect delay='1'/></source></disk>")
	f.Add("<source protocol='nbd'><host socket='/run/graven-../a/../a.sock'/></source>")
	f.Fuzz(func(t *testing.T, xml string) {
		d, _ := ReadDisks(strings.NewReader(xml))
		for _, name := range d.Volumes {
			if strings.Contains(name, "/") {
				t.Errorf("%q would name a file outside the hook's folder", name)
			}
		}
	})
}
