//go:build !race || long

package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"redhen/cmd/redhen/install"
)

// startLoopbackRelay runs "redhen relay" until the test ends, and returns what it prints at start.
func startLoopbackRelay(t *testing.T, dir string, flags ...string) (setup relaySetup) {
	t.Helper()
	args := slices.Concat([]string{"relay"}, flags, []string{"--json", "--state", dir, "--listen=127.0.0.1", "--p2p=0", "--https=", "--dns=127.0.0.1:0"})
	r, w := io.Pipe()
	go func() { w.CloseWithError(run(t.Context(), args, nil, w, io.Discard)) }()
	if err := json.NewDecoder(r).Decode(&setup); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		io.Copy(io.Discard, r)
		close(done)
	}()
	t.Cleanup(func() { <-done })
	return setup
}

// expectRelayCommand runs a command line, checks its exit code, and returns the last group of a
// pattern that its output or its error must match.
func expectRelayCommand(t *testing.T, dir, line string, code int, pattern string) string {
	t.Helper()
	var out bytes.Buffer
	err := run(t.Context(), append(strings.Fields(line), "--state", dir), nil, &out, &out)
	if err != nil {
		out.WriteString(userMessage(err))
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(out.String())
	if exitCode(err) != code || match == nil {
		t.Fatalf("redhen %s: exit code %d, want %d and %q in:\n%s", line, exitCode(err), code, pattern, &out)
	}
	return match[len(match)-1]
}

const relayLinkPattern = `http://redhen\.local/n#[^\s'"]+`

func TestRelayCommands_InviteJoinAndRemove(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	expectRelayCommand(t, first, "relay invite", 1, "No relay was found")
	setup := startLoopbackRelay(t, first, "--zone", " Eggs.Farm.test. ")
	if want := []string{"eggs.farm.test. NS eggs-relay.farm.test.", "eggs-relay.farm.test. A 127.0.0.1"}; !slices.Equal(setup.Records, want) {
		t.Errorf("records %q, want %q", setup.Records, want)
	}
	link := expectRelayCommand(t, first, "relay invite --uses 3", 0, relayLinkPattern)
	expectRelayCommand(t, second, "relay check "+link, 0, `accepts the invitation\.\nnot checked`)
	expectRelayCommand(t, second, "relay check "+link[:len(link)-5], 2, "incomplete")
	expectRelayCommand(t, second, "relay --join "+link, 2, "for a circle")
	id := expectRelayCommand(t, first, "relay list", 0, `Invitation (\w+) is valid for 3 circles`)
	expectRelayCommand(t, first, "relay remove "+id, 0, "Revoked")
	expectRelayCommand(t, first, "relay remove "+id, 1, "See redhen relay list")

	relayLink := expectRelayCommand(t, first, "relay invite --relay", 0, relayLinkPattern)
	expectRelayCommand(t, second, "relay --join "+relayLink, 2, "requires --host")
	if setup := startLoopbackRelay(t, second, "--join", relayLink, "--host", "two.test"); setup.Records[0] != "eggs.farm.test. NS two.test." {
		t.Errorf("records of the second relay: %q", setup.Records)
	}
	expectRelayCommand(t, second, "relay check --json "+link, 1, `"code": "invitation-invalid"`)
	expectRelayCommand(t, second, "relay invite", 1, "on the first one")
	expectRelayCommand(t, first, "relay invite --relay", 1, "already a second relay")
	expectRelayCommand(t, first, "relay remove two.test", 0, "NS record")
}

func TestRelayCommands_RejectInvalidFlags(t *testing.T) {
	const cloudInit = "install --relay --cloud-init "
	for line, want := range map[string]string{
		cloudInit + "--zone https://eggs.farm.test":                       "only the letters",
		cloudInit + "--zone example.co.uk":                                "add --host",
		cloudInit + "--zone eggs.farm.test --host ns.eggs.farm.test":      "outside the zone",
		cloudInit + "--invite-only --public-ip 192.0.2.1/24":              "prefix length",
		cloudInit + "--zone eggs.farm.test":                               "requires --program",
		cloudInit + "--invite-only --program https://a.test --sha256 abc": "64-digit",
		"relay invite --uses 0":                                           "must be 1 to",
		"relay check hello":                                               "not a relay invitation",
	} {
		expectRelayCommand(t, t.TempDir(), line, 2, want)
	}
}

// The test installs into a directory, and starts the relay with the unit's command line.
func TestInstallRelay_KeepsZoneOnUpdate(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(root+"/run/systemd/system", 0o755); err != nil {
		t.Fatal(err)
	}
	c := install.Config{InstallRootDir: root, SourceBinaryPath: os.DevNull, RunCommand: func(context.Context, string, ...string) error { return nil }}
	for i, f := range []relayFlags{{zone: "Eggs.farm.test\n", publicIPs: []string{" 127.0.0.1"}}, {dailyLimitGB: 5}} {
		var out bytes.Buffer
		if err := (&app{stdout: &out}).installRelay(t.Context(), c, f); err != nil {
			t.Fatal(err)
		}
		if text := out.String(); !strings.Contains(text, "eggs-relay.farm.test. A 127.0.0.1") || !strings.Contains(text, "53/udp") || strings.Contains(text, "/n#") != (i == 0) {
			t.Errorf("installation %d printed:\n%s", i+1, text)
		}
	}
	flags := strings.Fields(findAll(`ExecStart=\S+ relay (.*)`, readText(t, root+install.RelayUnitPath))[0])
	for i := range flags {
		flags[i] = os.Expand(flags[i], func(name string) string { return install.RelaySettings(c)[name] })
	}
	startLoopbackRelay(t, root+install.RelayStateDir, flags...)
	expectRelayCommand(t, root+install.RelayStateDir, "relay list", 0, `(?s)Zone: +eggs\.farm\.test.*valid for one circle`)
}

func TestCloudInit_SeedsThePrintedInvitation(t *testing.T) {
	dir := t.TempDir()
	out := expectRelayCommand(t, dir, "install --relay --json --zone eggs.farm.test --cloud-init --program https://farm.test/redhen --sha256 "+strings.Repeat("A", 64), 0, `(?s).*`)
	var setup relaySetup
	var config struct {
		Files  []struct{ Path, Content string } `yaml:"write_files"`
		Runcmd [][]string
	}
	if json.Unmarshal([]byte(out), &setup) != nil || yaml.Unmarshal([]byte(setup.CloudInit), &config) != nil {
		t.Fatal(out)
	}
	for _, file := range config.Files {
		content, _ := base64.StdEncoding.DecodeString(file.Content)
		if err := os.WriteFile(filepath.Join(dir, strings.TrimPrefix(file.Path, install.RelayStateDir)), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	command := config.Runcmd[0]
	startLoopbackRelay(t, dir, command[slices.Index(command, strings.Repeat("a", 64))+1:]...)
	inv, err := parseRelayLink(setup.Invitation.Link)
	if err != nil || inv.Relay.Host != "eggs-relay.farm.test" || len(inv.Relay.Addrs) > 0 {
		t.Fatalf("%+v, %v", inv.Relay, err)
	}
	expectRelayCommand(t, dir, "relay list --json", 0, `(?s)"eggs\.farm\.test".*"self": "`+string(inv.Relay.ID)+`".*`+setup.Invitation.ID)
}
