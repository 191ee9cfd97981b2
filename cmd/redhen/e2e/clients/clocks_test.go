//go:build night

package clients

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
)

// clockFile is the variable of the environment that names a file of eight bytes: the seconds
// that testdata/wrong.go, as a part of package time, adds to the clock on the wall.
const clockFile = "REDHEN_TEST_CLOCK"

// withClocks has the test run a redhen whose clock can be set, and leaves that of the machine alone.
func withClocks(t testing.TB) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	noError(t, err)
	dir, src := t.TempDir(), filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	text, err := os.ReadFile(src + "/time.go")
	noError(t, err)
	const reads = "sec, nsec, mono := runtimeNow()"
	if !bytes.Contains(text, []byte(reads)) {
		t.Fatal("time.Now reads the clock in another way")
	}
	noError(t, os.WriteFile(dir+"/time.go", bytes.ReplaceAll(text, []byte(reads), []byte(reads+"; sec += wrongBy()")), 0o600))
	overlay := fmt.Appendf(nil, `{"Replace": {%q: %q, %q: "testdata/wrong.go"}}`, src+"/time.go", dir+"/time.go", src+"/wrong.go")
	noError(t, os.WriteFile(dir+"/overlay", overlay, 0o600))
	path, err := boxproc.Build(dir, "-overlay", dir+"/overlay")
	noError(t, err)
	t.Setenv(boxproc.ProgramVariable, path)
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// setClock sets the clock of a box that runs, or is the next to start.
func (c *circle) setClock(i int, to time.Time) {
	name := filepath.Join(c.dir, fmt.Sprint("clock-", i))
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	noError(c.t, err)
	defer f.Close()
	noError(c.t, binary.Write(f, binary.NativeEndian, to.Unix()-time.Now().Unix()))
	c.t.Setenv(clockFile, name)
}

// boxesAt starts a fresh box for each clock.
func boxesAt(t testing.TB, clocks ...time.Time) *circle {
	c := newBoxes(t, t.TempDir(), 0)
	for i, at := range clocks {
		c.setClock(i, at)
		b, err := boxproc.New(c.ctx, os.Getenv(boxproc.ProgramVariable), c.dir, fmt.Sprint("box-", i+1))
		noError(t, err)
		c.boxes = append(c.boxes, b)
	}
	return c
}

// visitor keeps cookies by the right clock. All boxes have one host name for it, as with a public name.
type visitor struct {
	c *circle
	http.Client
}

func (c *circle) visitor() *visitor {
	jar, _ := cookiejar.New(nil) // never fails
	return &visitor{c, http.Client{Jar: jar, Timeout: patience}}
}

// send sends a form, and returns the page that follows.
func (v *visitor) send(i int, path string, form url.Values) string {
	req, err := http.NewRequest(http.MethodPost, v.c.boxes[i].URL()+path, strings.NewReader(form.Encode()))
	noError(v.c.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", v.c.boxes[i].URL())
	resp, err := v.Do(req)
	noError(v.c.t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	noError(v.c.t, err)
	return string(page)
}

func (v *visitor) isIn(i int, by string) {
	v.c.t.Helper()
	resp, err := v.Get(v.c.boxes[i].URL() + "/me")
	noError(v.c.t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK || resp.Request.URL.Path != "/me" {
		v.c.t.Errorf("not let in at %s by %s", boxNames()[i], by)
	}
}

// holdsAt tries at one box what another has made: a file, a session, a code, an invitation.
func (c *circle) holdsAt(made, used int, guest string) {
	c.t.Helper()
	of := " of " + boxNames()[made]
	anna, phone, friend := c.visitor(), c.visitor(), c.visitor()
	anna.send(made, "/login", url.Values{"login": {"anna"}, "password": {password}})
	anna.isIn(made, "her password")
	anna.isIn(used, "a session"+of)
	code := regexp.MustCompile(`/enter/[\w-]+`).FindString(anna.send(made, "/me/another", nil))
	invitation := regexp.MustCompile(`/welcome/\w+`).FindString(anna.send(made, "/invite/person", url.Values{"person": {guest}}))
	c.putSafe(made, guest, 1, 1000)
	c.wait("the file is there", func(ctx context.Context) error { _, err := c.get(ctx, used, guest); return err })
	phone.send(used, code, nil)
	phone.isIn(used, "a code"+of)
	friend.send(used, invitation, url.Values{"person": {guest}, "password": {password}})
	friend.isIn(used, "an invitation"+of)
}

func TestWrongClocks(t *testing.T) {
	withClocks(t)
	for name, wrong := range map[string]time.Time{"1970": time.Unix(20, 0), "behind": time.Now().AddDate(0, -3, 0), "ahead": time.Now().AddDate(14, 0, 0)} {
		t.Run(name+"/joins", func(t *testing.T) {
			c := boxesAt(t, time.Now(), time.Now(), wrong)
			c.found()
			c.awaitSafe(2)
			c.holdsAt(0, 2, "Otto")
			c.holdsAt(2, 0, "Paula")
			if said := c.says(2); !strings.Contains(said, "clock") {
				t.Errorf("no word of the clock:\n%s", said)
			}
		})
		t.Run(name+"/invites", func(t *testing.T) {
			c := boxesAt(t, wrong, time.Now(), time.Now())
			c.found()
			c.awaitSafe(0)
			c.setClock(0, time.Now())
			c.holdsAt(0, 1, "Otto")
		})
		t.Run(name+"/starts again", func(t *testing.T) {
			c := boxesAt(t, time.Now(), time.Now(), time.Now())
			c.found()
			c.awaitSafe(0)
			c.boxes[0].Kill()
			c.setClock(0, wrong)
			c.start(0)
			c.awaitSafe(0)
			c.holdsAt(1, 0, "Otto")
		})
		t.Run(name+"/is set right with a ticket out", func(t *testing.T) {
			c := boxesAt(t, wrong, wrong)
			noError(t, c.boxes[0].Found(c.ctx, api.Found{Circle: "Hens", House: "Mill Lane", Box: "hen", Keeper: api.Keeper{Login: "anna", Password: password}}))
			ticket, err := c.boxes[0].InviteBox(c.ctx, api.BoxInvite{Waived: true})
			noError(t, err)
			c.setClock(0, time.Now())
			list, err := c.boxes[0].Invites(c.ctx)
			noError(t, err)
			if left := time.Until(list.Tickets[0].Expires); left < 0 || left > time.Hour {
				t.Fatalf("the ticket holds for %v", left)
			}
			bela := c.visitor()
			form := url.Values{"ticket": {ticket.Text}, "house": {"Oak Street"}, "box": {"finch"}, "person": {"Bela"}, "login": {"bela"}, "password": {password}}
			bela.send(1, "/join", form)
			c.wait("it has joined", func(ctx context.Context) error { _, err := c.boxes[1].Devices(ctx, "bela"); return err })
			bela.send(1, "/login", form)
			bela.isIn(1, "his password")
		})
	}
}
