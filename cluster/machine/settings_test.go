package machine

import (
	"net/netip"
	"os"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/settings"
)

func newMachine(t *testing.T) *Machine {
	t.Helper()
	user := User{os.Getuid(), os.Getgid()}
	m := &Machine{Root: t.TempDir(), Admin: user, Service: user, Ports: Ports{API: 7070, Etcd: 2379}}
	if err := m.MakeDir(SettingsDir, Everybody); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestOperatorsLinesStay(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	const urls = "https://127.0.0.1:7070,https://[::1]:7070"
	files := map[string][2]string{
		AgentFile:   {"# mine\napi:\n  - https://a\n  - https://b\nttl: 5s", "# mine\napi: \"" + urls + "\"\nttl: 5s"},
		AdminFile:   {"# URL\n# api: http://a\n# mine\n", "# URL\n# api: http://a\napi: \"" + urls + "\"\n# mine\n"},
		GatewayFile: {"GRAVEN_API=a,\\\n b\nGRAVEN_SOCKET_USER=qemu\n", "GRAVEN_API=" + urls + "\nGRAVEN_SOCKET_USER=qemu\n"},
		ServerFile:  {"ttl: 5s", "ttl: 5s\netcd-endpoints: \"https://127.0.0.1:2379,https://[::1]:2379\"\n"},
	}
	for name, texts := range files {
		if err := os.WriteFile(m.Path(name), []byte(texts[0]), 0o400); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.WriteMembers([]netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}); err != nil {
		t.Fatal(err)
	}
	for name, texts := range files {
		got, _ := m.Read(name)
		if info, err := os.Stat(m.Path(name)); err != nil || string(got) != texts[1] || info.Mode() != 0o400 {
			t.Errorf("%s has %q, want %q, with its mode: %v", name, got, texts[1], err)
		}
	}
}

func TestFolderNamesStayText(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	dirs := []string{m.Path("a disk: #1"), m.Path("[b]")}
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		if err := m.InstallAgent("010", netip.IPv6Loopback(), Agent{StoreDirs: dirs}); err != nil {
			t.Fatal(err)
		}
	}
	given, err := settings.ReadFile(m.Path(AgentFile), settings.Names())
	if err != nil || !slices.Equal(given["store-dir"].Texts, dirs) || given["id"].Texts[0] != "010" {
		t.Errorf("%v, %v", given, err)
	}
}

func TestAddressesThatOtherHostsReach(t *testing.T) {
	t.Parallel()
	on := func(name, address string) Address { return Address{netip.MustParseAddr(address), name} }
	v4, v6 := on("vmbr0", "192.0.2.1"), on("vmbr0", "2001:db8::1")
	others := []Address{on("lo", "127.0.0.1"), on("vmbr0", "fe80::1"), on("docker0", "192.0.2.2"), on("virbr0", "192.0.2.3"), v6}
	if got := reachable(append(slices.Clone(others), v4)); !slices.Equal(got, []Address{v4}) {
		t.Errorf("with IPv4: %v", got)
	}
	if got := reachable(others); !slices.Equal(got, []Address{v6}) {
		t.Errorf("without IPv4: %v", got)
	}
}

func TestServerKeepsListeningOnAllAddresses(t *testing.T) {
	t.Parallel()
	const own = "[::1]:7070"
	for before, want := range map[string]string{"0.0.0.0:7070": "0.0.0.0:7070", "[::]:7070": "[::]:7070", ":7070": ":7070", ":80": own, "127.0.0.1:7070": own} {
		m := machineWith(t, ServerFile, "listen: "+quoted(before))
		err := m.WriteServer(netip.IPv6Loopback())
		if given, _ := settings.ReadFile(m.Path(ServerFile), nil); err != nil || !slices.Equal(given["listen"].Texts, []string{want}) {
			t.Errorf("%s becomes %v: %v", before, given["listen"], err)
		}
	}
}
