//go:build !race || long

package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/provision/testtier/testkit"
)

// recordRequests returns a function that runs a command line, and returns its exit code and requests.
func (b *loginBox) recordRequests() func(line string) (int, string) {
	var requests string
	b.change(func() {
		b.override = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Authorization") != "" {
				requests += r.Method + " " + r.URL.Path + " " + r.FormValue("as") + " " + r.FormValue("path") + "\n"
			}
			return false
		}
	})
	return func(line string) (code int, sent string) {
		err := run(b.t.Context(), strings.Fields(line), strings.NewReader("sesame\nnew\n"), io.Discard, io.Discard)
		b.change(func() { sent, requests = requests, "" })
		testkit.Must(b.t, os.RemoveAll("out"))
		return exitCode(err), sent
	}
}

func TestOwnLogin_IsTheDefaultPerson(t *testing.T) {
	box := startLoginBox(t)
	box.logIn()
	runLine := box.recordRequests()
	for _, line := range []string{
		"account password NAME", "account password-only-at-home NAME", "account password-only-at-home NAME on",
		"account app-password add NAME phone", "account app-password list NAME", "account app-password remove NAME 7",
		"backup fetch NAME /Taxes", "backup files NAME", "backup files NAME /Taxes", "backup recover NAME", "backup give-up NAME --yes",
		"circle dismiss NAME", "export NAME ./out", "export NAME ./out --all", "rewind NAME", "rewind NAME 2h", "rewind NAME yesterday 14:00",
	} {
		wantCode, want := runLine(strings.Replace(line, "NAME", "anna", 1))
		short := strings.Replace(line, "NAME", "", 1)
		if code, got := runLine(short); code != wantCode || got == "" || !strings.HasSuffix(got, want) {
			t.Errorf("redhen %s: exit code %d after\n%s\nwant %d after\n%s", short, code, got, wantCode, want)
		}
	}
	for _, line := range []string{
		"account delete --yes", "account reset-link", "account app-password add anna",
		"export ./out --state elsewhere", "export anna", "export Holiday", "export ben --all", "export Spring/Summer",
	} {
		if code, got := runLine(line); code != 2 || got != "" {
			t.Errorf("redhen %s: exit code %d after %q", line, code, got)
		}
	}
}

func TestOwnLogin_ScriptThatNamesAMissingAlbumDoesNotRewindOwnFiles(t *testing.T) {
	box := startLoginBox(t)
	box.logIn()
	if code, sent := box.recordRequests()("rewind 2025-12-28 14:02 --yes"); code == 0 || strings.Contains(sent, "/v1/spaces/anna/") {
		t.Errorf("exit code %d after\n%s", code, sent)
	}
}

func TestOwnLogin_RewindPrefersAnAlbumThatIsNamedLikeATime(t *testing.T) {
	box := startLoginBox(t)
	box.logIn()
	box.change(func() {
		box.override = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path != "/v1/spaces" {
				return false
			}
			io.WriteString(w, `[{"name":"anna"},{"name":"race","title":"24h"}]`)
			return true
		}
	})
	box.want("rewind 24h", 0, "", "GET /v1/spaces token1", "GET /v1/spaces token1", "GET /v1/spaces/race/bursts token1")
}

func TestSuggestLogin_WhenNoBoxRunsHere(t *testing.T) {
	box := startLoginBox(t)
	wantNoAdvice := func(line string) {
		t.Helper()
		if out := box.want(line, 1, "No box is running"); strings.Contains(out, "login") {
			t.Errorf("redhen %s says: %s", line, out)
		}
	}
	box.want("status", 1, "log in to it once: redhen login LOGIN@")
	testkit.Must(t, os.MkdirAll(filepath.Join(".redhen", "data"), 0o700)) // a stopped box
	wantNoAdvice("status")
	box.logIn()
	box.want("status", 1, "To use your login anna@HOST instead, add: --address HOST")
	wantNoAdvice("box healthcheck")
}
