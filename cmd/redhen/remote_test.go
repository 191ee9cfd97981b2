//go:build !race || long

package main

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier/testkit"
)

// remoteCommandLines has a line for each command that works with --address, under its old or its
// current name.
var remoteCommandLines = []string{
	"status", "houses", "log", "doctor", "syslog", "wait", "scrub", "unsent", "dismiss mia", "restored", "selftest",
	"invite --pending", "invite box", "invite account Mia", "gift --check", "cards",
	"account list", "account password anna", "account password-only-at-home anna off", "account remove mia",
	"account app-password add anna phone", "account app-password list anna", "account app-password remove anna 1",
	"keeper list", "rename --box hen", "quota", "traffic", "address", "merge --agree",
	"domain", "domain test", "domain set hens.example.org", "domain relay LINK", "domain leave x", "domain end x",
	"domain ct-search off", "domain remove", "domain home-only on", "domain visitors on",
	"import .", "export anna out", "rewind anna", "site",
	"backup add --dir /mnt/b", "backup run", "backup check", "backup list", "backup code", "backup prune b", "backup remove b", "backup fetch anna x",
	"backup files anna", "backup recover anna",
	"backup disk", "backup disk add d", "backup partner", "backup partner invite --quota 1", "backup partner join LINK",
	"backup partner approve p", "backup partner cancel p", "backup partner set p --quota 1", "backup partner stop p --yes",
	"bucket create b", "bucket list", "bucket key b", "bucket keys", "bucket revoke k", "bucket member b mia read",
	"bucket public b on", "bucket cors b off", "bucket protect b on", "bucket rollback b 2h", "bucket purge-history b", "bucket remove b", "bucket restore b",
	"service list", "service create s", "service set s --audience circle", "service token s", "service move s",
	"service install s --image i", "service update s", "service stop s", "service start s", "service log s", "service exec s -- ls",
	"service upload s -",
	"service history s", "service rollback s 1", "service download s f", "service hosting", "service allow s", "service withdraw s",
	"service secret s", "service revoke s 1", "service remove s", "service restore s", "service purge s --yes",
	"report-lost hen", "replace hen fox", "takeover Oak", "split hen", "recreate Hens", "drill Oak", "retire --confirm hen",
	"update", "healthcheck", "restart", "shutdown", "disk",
	"lock status", "lock on", "lock off", "lock code", "lock new-code", "lock mode always", "lock approve hen", "lock key hen",
	"invite list", "invite approve hen", "invite reject hen", "invite cancel 1", "invite extend 1", "account quota mia 1",
	"box directories", "box directories check", "box unsent delete", "box retire", "account delete mia --yes",
	"backup give-up anna", "backup disk format d", "backup partner delete-old p --yes",
	"website list", "website publish s .", "website audience s circle", "website undo s",
	"account upload .", "account reset-link mia", "invite withdraw Mia", "website delete s --yes",
}

// atMachineCommandLines says why each of these commands needs the box's own machine.
var atMachineCommandLines = map[string]string{
	"create":                       "a new box has no account to check",
	"join TICKET":                  "a new box has no account to check",
	"reset":                        "a box that cannot start has no account to check",
	"unlock":                       "a locked box has no account to check",
	"account add mia":              "on the pages, people choose their own passwords",
	"account password mia --reset": "the old password is not checked",
	"takeover Oak --inherit":       "no keeper's password is checked",
	"keeper code":                  "the code proves that somebody is at the box",
	"keeper rekey":                 "the request proves that the keeper is at the box",
	"keeper transfer hen mia":      "the handover routes assume that the caller is at the box",
	"keeper inherit hen":           "the handover routes assume that the caller is at the box",
	"keeper sign 1":                "the handover routes assume that the caller is at the box",
	"keeper cancel 1":              "the handover routes assume that the caller is at the box",
}

// localCommandLines has a line for each command that acts on this machine.
var localCommandLines = []string{
	"run", "install", "uninstall", "flash card", "settings file", "demo", "fire", "licenses", "lock wipe", "backup restore", "service run s true",
	"backup extract", "relay", "relay invite", "relay list", "relay remove x", "relay check LINK", "version", "manpages dir",
	"login", "logout",
}

func findCommand(t *testing.T, root *cobra.Command, line string) *cobra.Command {
	cmd, _, err := root.Find(strings.Fields(line))
	testkit.Must(t, err)
	return cmd
}

func TestCommands_AreRemoteOrAtMachineOrLocal(t *testing.T) {
	root := new(app).rootCommand()
	listed := map[string]bool{"service": true} // it only prints its help
	for line := range atMachineCommandLines {
		listed[currentName(findCommand(t, root, line))] = true
	}
	for _, line := range slices.Concat(remoteCommandLines, localCommandLines) {
		listed[currentName(findCommand(t, root, line))] = true
	}
	for all := root.Commands(); len(all) > 0; all = slices.Concat(all[1:], all[0].Commands()) {
		if all[0].Runnable() && !listed[currentName(all[0])] {
			t.Errorf("add %q to one of the three lists of command lines", all[0].CommandPath())
		}
	}
}

// recordingBox refuses every request with the code "reached".
type recordingBox struct {
	host string

	mu       sync.Mutex
	requests string // "LOGIN:PASSWORD BODY" for each request
}

// startRecordingBox also moves the test to a directory of its own, in which no box runs.
func startRecordingBox(t *testing.T) *recordingBox {
	t.Chdir(t.TempDir())
	t.Setenv("REDHEN_STATE", "state")
	t.Setenv("REDHEN_ADDRESS", "")
	t.Setenv("REDHEN_PASSWORD_FILE", "")
	b := new(recordingBox)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		login, password, _ := r.BasicAuth()
		body, _ := io.ReadAll(r.Body)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.requests += login + ":" + password + " " + string(body) + "\n"
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, `{"code":"reached","sentence":"Reached."}`)
	}))
	t.Cleanup(server.Close)
	b.host = server.Listener.Addr().String()
	return b
}

// run runs a command line in which HOST is the box. It returns the code of the command's error or
// "usage", the requests that arrived, and the input that was not read.
func (b *recordingBox) run(t *testing.T, line, input string) (code, requests, unread string) {
	stdin := bytes.NewBufferString(input)
	err := run(t.Context(), strings.Fields(strings.ReplaceAll(line, "HOST", b.host)), stdin, io.Discard, io.Discard)
	if e, ok := errors.AsType[*api.Error](err); ok {
		code = e.Code
	} else if exitCode(err) == 2 {
		code = "usage"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	requests, b.requests = b.requests, ""
	return code, requests, stdin.String()
}

func TestAddress_ReachesTheBoxOrSaysWhyNot(t *testing.T) {
	box := startRecordingBox(t)
	for _, line := range remoteCommandLines {
		if code, requests, _ := box.run(t, "--address anna@HOST "+line, "sesame\nsecond\n"); code != "reached" || !strings.HasPrefix(requests, "anna:sesame ") {
			t.Errorf("%s: %q after the requests %q", line, code, requests)
		}
	}
	for line := range atMachineCommandLines {
		if code, requests, unread := box.run(t, line+" --address HOST", "sesame\n"); code != api.CodeAtMachine || requests != "" || unread == "" {
			t.Errorf("%s: %q after the requests %q, with %q unread", line, code, requests, unread)
		}
	}
	if err := run(t.Context(), []string{"account", "add", "mia", "--address", box.host}, nil, io.Discard, io.Discard); !strings.HasSuffix(userMessage(err), "http://"+box.host+boxapi.AddAccount.Page) {
		t.Errorf("the page is not named: %v", err)
	}
}

func TestAddress_NeverAppliesToLocalCommands(t *testing.T) {
	t.Setenv("REDHEN_ADDRESS", "not an address")
	for _, line := range localCommandLines {
		for flag, wantRun := range map[string]bool{"": true, "--address anna@localhost ": false} {
			a, hasRun := new(app), false
			root := a.rootCommand()
			findCommand(t, root, line).RunE = func(*cobra.Command, []string) error { hasRun = true; return nil }
			root.SetArgs(strings.Fields(flag + line))
			if err := root.Execute(); hasRun != wantRun || (err == nil) != wantRun || a.remote != nil {
				t.Errorf("%s%s: ran %t, %v", flag, line, hasRun, err)
			}
		}
	}
}

func TestAddress_ChoosesBoxLoginAndPasswords(t *testing.T) {
	box := startRecordingBox(t)
	testkit.Must(t, os.WriteFile("password", []byte("filed\r\n"), 0o600))
	const input = "first\nsecond\n"
	for _, c := range []struct{ env, line, code, request, unread string }{
		{"anna@HOST", "quota", "reached", "anna:first", "second\n"},
		{"anna@HOST", "room --address mia@HOST", "reached", "mia:first", "second\n"},
		{"anna@HOST", "quota --state state", api.CodeBoxNotRunning, "", input},
		{"HOST", "syslog --keeper anna", "reached", "anna:first", "second\n"},
		{"", "restart --address HOST --keeper anna", "reached", "anna:first", "second\n"},
		{"", "bucket list --address HOST --as mia", "reached", "mia:first", "second\n"},
		{"", "restart --keeper anna", "usage", "", input},
		{"", "restart --address=", "usage", "", input},
		{"HOST", "quota", "usage", "", input},
		{"anna:first@HOST", "quota", "usage", "", input},
		{"anna@HOST", "gift --house Oak --box oak --out gift.toml", "usage", "", input},
		{"ANNA@HOST", "drill Oak", "reached", `"keeper":"anna","password":"first"`, "second\n"},
		{"anna@HOST", "lock on", "reached", `"keeper":"anna","password":"first"`, "second\n"},
		{"anna@HOST", "drill Oak --keeper ben", "reached", `"keeper":"ben","password":"second"`, ""},
		{"anna@HOST", "account password anna", "reached", `"password":"second"`, ""},
		{"anna@HOST", "domain set hens.example.org", "reached", `"second"`, ""},
		{"anna@HOST", "domain set hens.example.org --password-file password", "reached", "anna:filed", "second\n"},
		{"anna@HOST", "quota --password-file missing", "usage", "", input},
	} {
		t.Setenv("REDHEN_ADDRESS", strings.ReplaceAll(c.env, "HOST", box.host))
		code, requests, unread := box.run(t, c.line, input)
		if code != c.code || !strings.Contains(requests, c.request) || (requests == "") != (c.request == "") || unread != c.unread {
			t.Errorf("REDHEN_ADDRESS=%s %s: %q after the requests %q, with %q unread", c.env, c.line, code, requests, unread)
		}
	}
}

func TestCommands_KeepTheirOldNames(t *testing.T) {
	root := new(app).rootCommand()
	for old, name := range map[string]string{
		"room": "quota", "gone": "report-lost", "name set": "domain set", "refound": "recreate", "account device add": "account app-password add",
		"keeper hand": "keeper transfer", "keeper regain": "keeper rekey", "keeper end": "keeper cancel",
	} {
		if got := findCommand(t, root, old).CommandPath(); got != "redhen "+name {
			t.Errorf("%s runs %s", old, got)
		}
	}
}

func TestAddress_KeepsPlainHTTPForTheOldForm(t *testing.T) {
	for address, want := range map[string]string{"mill.example.org": "http", "anna@mill.example.org": "https", "https://mill.example.org": "https"} {
		a := &app{}
		cmd := findCommand(t, a.rootCommand(), "syslog")
		testkit.Must(t, cmd.ParseFlags([]string{"--address", address, "--keeper", "anna"}))
		testkit.Must(t, a.selectBox(cmd, nil))
		if got := a.remote.Origin.Scheme; got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
