//go:build e2e

package upgrade

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/pair/ticket"
)

// renameHouse renames the house of box i and waits until all boxes report the new name.
func (c *testCircle) renameHouse(i int, house string) {
	c.t.Helper()
	if err := boxapi.Rename.Run(c.t.Context(), c.boxes[i].Client, boxapi.RenameRequest{HouseName: house}); err != nil {
		c.t.Fatal(err)
	}
	for _, b := range c.boxes {
		c.waitUntil(b.StateDir+" tells of "+house, func() bool {
			r, err := boxapi.GetStatus.Get(c.t.Context(), b.Client)
			return err == nil && slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house })
		})
	}
}

// inviteUser invites a user at the box with index inviter, and accepts the invite in the web UI of
// the box with index acceptor. It waits until all boxes let the user log in, and returns the login.
func (c *testCircle) inviteUser(inviter, acceptor int, fullName, login string) string {
	c.t.Helper()
	all := c.boxes
	i, err := boxapi.InviteUser.Call(c.t.Context(), all[inviter].Client, boxapi.InviteUserRequest{Login: login, FullName: fullName})
	if err != nil {
		c.t.Fatal(err)
	}
	page := all[acceptor].URL() + "/welcome/" + i.Code
	c.waitUntil(fullName+" is welcome", func() bool {
		body, err := readBody(http.Get(page))
		return err == nil && strings.Contains(body, "Welcome to Hens")
	})
	form := url.Values{"person": {fullName}, "login": {login}, "password": {password}}
	if body, err := postForm(http.DefaultClient, all[acceptor].URL(), "/welcome/"+i.Code, form); err != nil {
		c.t.Fatalf("%s accepts: %v\n%s", fullName, err, body)
	}
	for _, b := range all {
		c.waitForLogin(b, login)
	}
	return login
}

// waitForLogin waits until a box accepts the user's login.
func (c *testCircle) waitForLogin(b *boxproc.Box, login string) {
	c.t.Helper()
	c.retryUntilOK(func() error { return davClient{b.URL(), login}.checkFiles("", fileContents{"nothing.txt": ""}) })
}

// addBox starts a box with the given program and has it join the circle with an invite link from
// the box with index inviter.
func (c *testCircle) addBox(inviter int, program string) {
	c.t.Helper()
	parsed, err := ticket.Parse(c.createInvite(inviter).Text)
	must(c.t, err)
	must(c.t, c.joinBox(c.startNewBox(program), parsed.LinkWithSender(ticket.Sender{PersonName: "Anna Brown", Circle: "Hens", House: "Straße 12"})))
}

// checkOldProgramRefusesToRun starts a box with a program that is too old and does not accept
// updates. It checks that the box says so in its web UI and does not take part in the circle.
func (c *testCircle) checkOldProgramRefusesToRun(cfg boxproc.Config, program string) {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), program, "run", "--state", cfg.StateDir, "--http", cfg.HTTPAddr, "--p2p", fmt.Sprint(cfg.P2PPort), "--no-lan", "--listen", "127.0.0.1")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	must(c.t, cmd.Start())
	c.waitUntil("the page says that the box is too old", func() bool {
		page, _ := readBody(http.Get("http://" + cfg.HTTPAddr))
		// The first text is that of the first and second release.
		return strings.Contains(page, "older than what its circle keeps by now") || strings.Contains(page, "too old for the circle’s data")
	})
	cmd.Process.Signal(os.Interrupt)
	if err := cmd.Wait(); err == nil || !regexp.MustCompile("nothing is lost|Nothing was changed or lost").MatchString(stderr.String()) {
		c.t.Errorf("it ended with %v, and said %s", err, stderr.String())
	}
}
