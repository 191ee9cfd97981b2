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

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier/testkit"
)

// clockFileEnv is the environment variable that names a file of eight bytes, which holds a number
// of seconds. testdata/wrong.go is compiled into package time and adds that offset to the wall
// clock.
const clockFileEnv = "REDHEN_TEST_CLOCK"

// useAdjustableClockBinary makes the test use a redhen binary whose clock can be set. The clock of
// the machine is not changed.
func useAdjustableClockBinary(t testing.TB) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	noError(t, err)
	dir, src := t.TempDir(), filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	text, err := os.ReadFile(src + "/time.go")
	noError(t, err)
	const clockRead = "sec, nsec, mono := runtimeNow()"
	if !bytes.Contains(text, []byte(clockRead)) {
		t.Fatal("time.Now reads the clock in another way")
	}
	noError(t, os.WriteFile(dir+"/time.go", bytes.ReplaceAll(text, []byte(clockRead), []byte(clockRead+"; sec += wrongBy()")), 0o600))
	overlay := fmt.Appendf(nil, `{"Replace": {%q: %q, %q: "testdata/wrong.go"}}`, src+"/time.go", dir+"/time.go", src+"/wrong.go")
	noError(t, os.WriteFile(dir+"/overlay", overlay, 0o600))
	path, err := boxproc.Build(dir, "-overlay", dir+"/overlay")
	noError(t, err)
	t.Setenv(boxproc.ProgramEnvVar, path)
}

var noError = testkit.Must

// setClock sets the clock of box i, which must either be running or be the next box to start.
func (c *testCircle) setClock(i int, to time.Time) {
	name := filepath.Join(c.dir, fmt.Sprint("clock-", i))
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	noError(c.t, err)
	defer f.Close()
	noError(c.t, binary.Write(f, binary.NativeEndian, to.Unix()-time.Now().Unix()))
	c.t.Setenv(clockFileEnv, name)
}

// startBoxesWithClocks starts one unclaimed box for each of the given clock settings.
func startBoxesWithClocks(t testing.TB, clocks ...time.Time) *testCircle {
	c := startUnclaimedBoxes(t, t.TempDir(), 0)
	for i, at := range clocks {
		c.setClock(i, at)
		b, err := boxproc.StartOnFreePorts(c.ctx, os.Getenv(boxproc.ProgramEnvVar), c.dir, fmt.Sprint("box-", i+1))
		noError(t, err)
		c.boxes = append(c.boxes, b)
	}
	return c
}

// webClient is an HTTP client that expires its cookies by the real time, whatever the clocks of the
// boxes say. It reaches all boxes under one host name, as it would through the circle's public
// domain.
type webClient struct {
	c *testCircle
	http.Client
}

func (c *testCircle) newWebClient() *webClient {
	jar, _ := cookiejar.New(nil) // never fails
	return &webClient{c, http.Client{Jar: jar, Timeout: waitTimeout}}
}

// postForm posts a form to box i and returns the resulting page.
func (c *webClient) postForm(i int, path string, form url.Values) string {
	req, err := http.NewRequest(http.MethodPost, c.c.boxes[i].URL()+path, strings.NewReader(form.Encode()))
	noError(c.c.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", c.c.boxes[i].URL())
	resp, err := c.Do(req)
	noError(c.c.t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	noError(c.c.t, err)
	return string(page)
}

// wantLoggedIn checks that the client is logged in at box i. The credential is named in the error
// message.
func (c *webClient) wantLoggedIn(i int, credential string) {
	c.c.t.Helper()
	resp, err := c.Get(c.c.boxes[i].URL() + "/me")
	noError(c.c.t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK || resp.Request.URL.Path != "/me" {
		c.c.t.Errorf("not let in at %s by %s", boxNames()[i], credential)
	}
}

// checkValidAcrossBoxes checks that what one box has created is valid at another box: a file, a
// session, a login code and an invitation.
func (c *testCircle) checkValidAcrossBoxes(issuer, verifier int, guest string) {
	c.t.Helper()
	of := " of " + boxNames()[issuer]
	anna, phone, friend := c.newWebClient(), c.newWebClient(), c.newWebClient()
	anna.postForm(issuer, "/login", url.Values{"login": {"anna"}, "password": {testPassword}})
	anna.wantLoggedIn(issuer, "her password")
	anna.wantLoggedIn(verifier, "a session"+of)
	code := regexp.MustCompile(`/enter/[\w-]+`).FindString(anna.postForm(issuer, "/me/another", nil))
	invitation := regexp.MustCompile(`/welcome/\w+`).FindString(anna.postForm(issuer, "/invite/person", url.Values{"person": {guest}}))
	c.putDurable(issuer, guest, 1, 1000)
	c.eventually("the file is there", func(ctx context.Context) error { _, err := c.downloadHash(ctx, verifier, guest); return err })
	phone.postForm(verifier, code, nil)
	phone.wantLoggedIn(verifier, "a code"+of)
	friend.postForm(verifier, invitation, url.Values{"person": {guest}, "password": {testPassword}})
	friend.wantLoggedIn(verifier, "an invitation"+of)
}

func TestCircle_ToleratesWrongClocks(t *testing.T) {
	useAdjustableClockBinary(t)
	for name, wrong := range map[string]time.Time{"1970": time.Unix(20, 0), "behind": time.Now().AddDate(0, -3, 0), "ahead": time.Now().AddDate(14, 0, 0)} {
		t.Run(name+"/joins", func(t *testing.T) {
			c := startBoxesWithClocks(t, time.Now(), time.Now(), wrong)
			c.bootstrap()
			c.waitUntilReplicated(2)
			c.checkValidAcrossBoxes(0, 2, "Otto")
			c.checkValidAcrossBoxes(2, 0, "Paula")
			if output := c.statusOutput(2); !strings.Contains(output, "clock") {
				t.Errorf("no word of the clock:\n%s", output)
			}
		})
		t.Run(name+"/invites", func(t *testing.T) {
			c := startBoxesWithClocks(t, wrong, time.Now(), time.Now())
			c.bootstrap()
			c.waitUntilReplicated(0)
			c.setClock(0, time.Now())
			c.checkValidAcrossBoxes(0, 1, "Otto")
		})
		t.Run(name+"/starts again", func(t *testing.T) {
			c := startBoxesWithClocks(t, time.Now(), time.Now(), time.Now())
			c.bootstrap()
			c.waitUntilReplicated(0)
			c.boxes[0].Kill()
			c.setClock(0, wrong)
			c.restartBox(0)
			c.waitUntilReplicated(0)
			c.checkValidAcrossBoxes(1, 0, "Otto")
		})
		t.Run(name+"/is set right with a ticket out", func(t *testing.T) {
			c := startBoxesWithClocks(t, wrong, wrong)
			noError(t, boxapi.CreateCircle.Run(c.ctx, c.boxes[0].Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "Mill Lane", BoxName: "hen", KeeperCredentials: boxapi.KeeperCredentials{Login: "anna", Password: testPassword}}))
			ticket, err := boxapi.InviteBox.Call(c.ctx, c.boxes[0].Client, boxapi.InviteBoxRequest{AutoApprove: true})
			noError(t, err)
			c.setClock(0, time.Now())
			list, err := boxapi.ListInvites.Get(c.ctx, c.boxes[0].Client)
			noError(t, err)
			if remaining := time.Until(list.Tickets[0].Expires); remaining < 0 || remaining > time.Hour {
				t.Fatalf("the ticket holds for %v", remaining)
			}
			bela := c.newWebClient()
			form := url.Values{"ticket": {ticket.Text}, "house": {"Oak Street"}, "box": {"finch"}, "person": {"Bela"}, "login": {"bela"}, "password": {testPassword}}
			bela.postForm(1, "/join", form)
			c.eventually("it has joined", func(ctx context.Context) error {
				_, err := boxapi.ListAppPasswords.Call(ctx, c.boxes[1].Client, boxapi.AccountRequest{Login: "bela"})
				return err
			})
			bela.postForm(1, "/login", form)
			bela.wantLoggedIn(1, "his password")
		})
	}
}
