//go:build night

package clients

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

//go:embed testdata/thunderbird.js
var thunderbirdScript string

// thunderbirdPreferences make Thunderbird choose a free Marionette port, skip the setup of an email
// account, and stay online although the machine has only a loopback interface. They also restore
// the saving of passwords, which Marionette turns off.
const thunderbirdPreferences = `
user_pref("marionette.port", 0);
user_pref("devtools.console.stdout.chrome", true);
user_pref("mail.provider.suppress_dialog_on_startup", true);
user_pref("mail.shell.checkDefaultClient", false);
user_pref("mailnews.start_page.enabled", false);
user_pref("network.manage-offline-status", false);
user_pref("offline.autoDetect", false);
user_pref("signon.rememberSignons", true);
`

// isolatedEnvVar is set in the child process that rerunIsolated starts.
const isolatedEnvVar = "REDHEN_TEST_INSIDE"

// rerunIsolated runs the current test in a child process and returns true. In that child it returns
// false, and the test proceeds. The child's network namespace has only a loopback interface, so
// Thunderbird cannot contact Mozilla's servers. Its PID namespace ends all processes with the test.
func rerunIsolated(t *testing.T) bool {
	t.Helper()
	if os.Getenv(isolatedEnvVar) != "" {
		if out, err := exec.Command(testtier.RequireTool(t, "ip"), "link", "set", "lo", "up").CombinedOutput(); err != nil {
			t.Fatalf("bring up the loopback interface: %v\n%s", err, out)
		}
		return false
	}
	cmd := exec.CommandContext(contextBeforeDeadline(t), testtier.RequireTool(t, "unshare"),
		"--net", "--pid", "--mount-proc", "--kill-child", os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), isolatedEnvVar+"=1")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("the isolated test did not pass: %v\n%s", err, out)
	}
	return true
}

// thunderbird is a headless Thunderbird with a new profile. It implements syncClient.
type thunderbird struct {
	t          testing.TB
	marionette *marionette
}

// startThunderbird runs Thunderbird until the test ends. The test must use rerunIsolated.
func (c *testCircle) startThunderbird() *thunderbird {
	t, profile := c.t, c.t.TempDir()
	if os.Getenv(isolatedEnvVar) == "" {
		t.Fatal("Thunderbird may run only in a network namespace")
	}
	if err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(thunderbirdPreferences), 0o600); err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	cmd := exec.CommandContext(t.Context(), testtier.RequireTool(t, "thunderbird"),
		"--headless", "--marionette", "--remote-allow-system-access", "--no-remote", "--profile", profile)
	cmd.Env = []string{"HOME=" + t.TempDir(), "LC_ALL=C.UTF-8", "PATH=" + os.Getenv("PATH")}
	cmd.Stdout, cmd.WaitDelay = &output, 10*time.Second // standard error is full of GTK warnings
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed the process
		if t.Failed() {
			t.Logf("Thunderbird's output ends:\n%s", boxproc.LastLines(output.String(), 25))
		}
	})
	return &thunderbird{t, c.connectMarionette(profile)}
}

// runAction runs an action of testdata/thunderbird.js and returns its result, if it has one.
func (b *thunderbird) runAction(kind collectionKind, action string, args ...string) []string {
	b.t.Helper()
	var result struct{ Value []string }
	args = append([]string{string(kind) + "." + action}, args...)
	if err := b.marionette.call("WebDriver:ExecuteScript", map[string]any{"script": thunderbirdScript, "args": args, "sandbox": "system"}, &result); err != nil {
		b.t.Fatalf("Thunderbird: %s: %v", args[0], err)
	}
	return result.Value
}

// connect discovers the account's collections of one kind and subscribes to the named one.
func (b *thunderbird) connect(account davAccount, kind collectionKind, name string) {
	b.runAction(kind, "connect", account.baseURL, account.login, account.password, name)
}

func (b *thunderbird) add(kind collectionKind, name string) {
	b.runAction(kind, "add", kind.newItem(name))
}

func (b *thunderbird) rename(kind collectionKind, name, newName string) {
	b.runAction(kind, "rename", name, newName)
}

func (b *thunderbird) remove(kind collectionKind, name string) { b.runAction(kind, "remove", name) }

func (b *thunderbird) sync(kind collectionKind) []string { return b.runAction(kind, "sync") }

// marionette is a client for Mozilla's remote control protocol. Each packet is a length, a colon and
// a JSON value. See https://firefox-source-docs.mozilla.org/testing/marionette/Protocol.html.
type marionette struct {
	conn   net.Conn
	reader *bufio.Reader
	lastID int
}

// connectMarionette opens a session with the Thunderbird that uses the given profile directory.
func (c *testCircle) connectMarionette(profile string) *marionette {
	m := &marionette{}
	c.eventually("Thunderbird accepts connections", func(context.Context) error {
		port, err := os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
		if err == nil {
			m.conn, err = net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
		}
		return err
	})
	c.t.Cleanup(func() { m.conn.Close() })
	m.reader = bufio.NewReader(m.conn)
	err := m.readPacket(new(any)) // the greeting
	if err == nil {
		err = m.call("WebDriver:NewSession", map[string]any{"timeouts": map[string]any{"script": waitTimeout.Milliseconds()}}, new(any))
	}
	if err == nil {
		err = m.call("Marionette:SetContext", map[string]any{"value": "chrome"}, new(any))
	}
	if err != nil {
		c.t.Fatalf("open a Marionette session: %v", err)
	}
	return m
}

// call sends a command and decodes its result into result.
func (m *marionette) call(command string, parameters map[string]any, result any) error {
	m.lastID++
	packet, err := json.Marshal([]any{0, m.lastID, command, parameters})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(m.conn, "%d:%s", len(packet), packet); err != nil {
		return err
	}
	var response [4]json.RawMessage // the type, the ID, the error and the result
	if err := m.readPacket(&response); err != nil {
		return err
	}
	if string(response[2]) != "null" {
		return fmt.Errorf("%s: %s", command, response[2])
	}
	return json.Unmarshal(response[3], result)
}

func (m *marionette) readPacket(value any) error {
	if err := m.conn.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		return err
	}
	var length uint32
	if _, err := fmt.Fscanf(m.reader, "%d:", &length); err != nil {
		return err
	}
	packet := make([]byte, length)
	if _, err := io.ReadFull(m.reader, packet); err != nil {
		return err
	}
	return json.Unmarshal(packet, value)
}
