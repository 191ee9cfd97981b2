//go:build e2e && night

package failover

import (
	"crypto/rand"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"redhen/provision/testtier"
)

func TestFire_GiteaKeepsIssuesAndAttachments(t *testing.T) {
	testtier.RequireTool(t, "gitea")
	script, err := filepath.Abs("testdata/gitea.sh")
	must(t, err)
	houses := newCircle(t, 3)
	holder, standby, visitor := houses[0], houses[1], houses[2]
	holder.startRunner(script)
	visitor.waitForPage("/api/v1/version")
	standby.startRunner(script)
	token := holder.createGiteaUser()
	post := func(path, contentType, body string) string {
		t.Helper()
		reply, err := visitor.visit("POST", "/api/v1"+path+"?token="+token, contentType, body)
		must(t, err)
		return reply
	}
	const issue = "/repos/ada/eggs/issues/1"
	attachments := map[string]string{}
	attach := func() {
		content := strings.Repeat(rand.Text(), 100_000)
		form := "--B\r\nContent-Disposition: form-data; name=attachment; filename=a.txt\r\n\r\n" + content + "\r\n--B--\r\n"
		var created struct{ UUID string }
		must(t, json.Unmarshal([]byte(post(issue+"/assets", "multipart/form-data; boundary=B", form)), &created))
		attachments[created.UUID] = content
	}
	comment := func(text string) { post(issue+"/comments", "application/json", `{"body": "`+text+`"}`) }

	post("/user/repos", "application/json", `{"name": "eggs"}`)
	post("/repos/ada/eggs/issues", "application/json", `{"title": "Count the eggs"}`)
	attach()
	checkFire(holder, comment, func() string { return visitor.waitForPage("/api/v1" + issue + "/comments") })
	attach()
	for id, want := range attachments {
		if got, err := visitor.visit("GET", "/attachments/"+id, "", ""); got != want {
			t.Errorf("attachment %s differs: %d of %d bytes, %v", id, len(got), len(want), err)
		}
	}
	standby.checkIntegrity()
}

// createGiteaUser creates the user ada and returns her access token.
func (h *house) createGiteaUser() string {
	out, err := h.computer.Command(h.t.Context(), "gitea", "admin", "user", "create", "--config", h.runFile("app.ini"),
		"--username", "ada", "--password", password, "--email", "ada@hens.example", "--access-token").CombinedOutput()
	_, rest, found := strings.Cut(string(out), "Access token was successfully created... ")
	if !found {
		h.t.Fatalf("%v: %s", err, out)
	}
	return strings.Fields(rest)[0]
}
