//go:build e2e && night

package upgrade

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing/fstest"

	"redhen/appliance/feature/services/serviceapi"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/raftnode/fsm/datakind"
)

// notesCompose has a container that serves the notes, and one that stands for a database.
const notesCompose = `services:
  web:
    image: test:v1
    ports: [8080]
    environment:
      NOTES_SECRET: ${NOTES_SECRET:?}
    volumes: ["notes:/data"]
    depends_on: [db]
  db:
    image: test:v1
    entrypoint: [/probe, "listen :5432 database", sleep]
volumes:
  notes:
`

// notesProgram is a hosted program that appends lines to a file in its data folder.
type notesProgram struct {
	*encryptedCircle
	owner        *sampleOwner
	name, secret string
	lines        string // all that were written
}

// installNotes installs the program from a compose file, and runs it at the owner's box.
func (o *sampleOwner) installNotes(image string) *notesProgram {
	o.t.Helper()
	n := &notesProgram{encryptedCircle: o.circle, owner: o, name: o.name + "-notes", secret: secretText + "-of-the-notes"}
	o.run("service", "install", n.name, "--compose", n.writeProject(), "--images", image,
		"--audience", "public", "--memory", "128M", "--disk", "32M")
	n.moveTo(o.box)
	return n
}

// writeProject returns a folder with the compose file, and with the program's secret in its .env file.
func (n *notesProgram) writeProject() string {
	dir := filepath.Join(n.t.TempDir(), "notes")
	must(n.t, os.CopyFS(dir, fstest.MapFS{
		"compose.yaml": {Data: []byte(notesCompose)},
		".env":         {Data: []byte("NOTES_SECRET=" + n.secret + "\n")},
	}))
	return dir
}

// replaceSecret updates the program from a folder with another secret, and waits until it runs with that.
func (n *notesProgram) replaceSecret() {
	n.t.Helper()
	n.secret = secretText + "-" + rand.Text()
	n.owner.run("service", "update", n.name, "--compose", n.writeProject())
	n.retryUntilOK(func() error { return n.verifySecret(n.owner.box) })
}

// verifySecret checks the secret of the running program, and that it reaches its other container.
func (n *notesProgram) verifySecret(box int) error {
	dialed := n.run(box, "service", "exec", n.name, "--as", n.owner.login, "--", "/probe", "dial tcp db:5432")
	return errors.Join(n.newVisitor().get(box, n.url("/secret")).want(n.secret), dialed.want("ok database"))
}

// saveSnapshot writes a line, and returns the ID of the snapshot that has it.
func (n *notesProgram) saveSnapshot(text string) string {
	n.t.Helper()
	n.write(n.owner.box, text)
	n.retryUntilOK(func() error { return n.verifyData(n.owner.box) })
	return findText(n.t, n.owner.run("service", "history", n.name), `"id": "([^"]+)`)
}

// goBack returns to a snapshot, and waits until the program has the given lines and secret. It returns
// the output of the command.
func (n *notesProgram) goBack(snapshotID, lines, secret string) string {
	n.t.Helper()
	output := n.owner.run("service", "rollback", n.name, snapshotID)
	n.lines = lines
	n.secret = secret
	n.retryUntilOK(func() error { return verifyBoth(n.verifyData, n.verifySecret)(n.owner.box) })
	n.write(n.owner.box, "after going back")
	return output
}

// createHistory has the previous release save a snapshot with each of two secrets. It returns a function
// that sets a third secret, and goes back to both snapshots.
func (n *notesProgram) createHistory() (checkGoesBack func()) {
	first := n.saveSnapshot("with the first secret")
	firstLines := n.lines
	n.replaceSecret()
	second := n.saveSnapshot("with the second secret")
	secondLines, secondSecret := n.lines, n.secret
	return func() {
		n.replaceSecret()
		n.checkContains(n.goBack(second, secondLines, secondSecret), `"changed_secrets"`)
		// The previous release has deleted the first secret.
		n.checkContains(n.goBack(first, firstLines, secondSecret), `"lost_secrets"`)
	}
}

func (n *notesProgram) url(path string) string {
	return "https://" + n.name + "." + publicname.CircleDomain + path
}

// samples lists the kinds of data that the program has.
func (n *notesProgram) samples() []sampleRecipe {
	return []sampleRecipe{
		{datakind.Programs, n.createData},
		{datakind.ProgramSecrets, func() verifyFunc { return n.verifySecret }},
	}
}

// createData writes the first line.
func (n *notesProgram) createData() verifyFunc {
	n.write(n.owner.box, n.owner.text)
	return n.verifyData
}

// verifyData wants exactly the lines that have been written, from the running program and in the newest
// snapshot.
func (n *notesProgram) verifyData(box int) error {
	r := n.newVisitor().get(box, n.url("/notes"))
	if r.err != nil || r.body != n.lines {
		return fmt.Errorf("the program answers %q, %v; want %q", r.body, r.err, n.lines)
	}
	return n.run(box, "service", "download", n.name, "-", "--as", n.owner.login).want(n.lines)
}

// write adds a line through a box, as soon as the program answers there.
func (n *notesProgram) write(box int, text string) {
	n.t.Helper()
	v := n.newVisitor()
	n.retryUntilOK(func() error { return v.get(box, n.url("/notes")).want(n.lines) })
	must(n.t, v.send(box, "POST", n.url("/notes"), "text="+text, "Content-Type", "application/x-www-form-urlencoded").err)
	n.lines += "guest: " + text + "\n"
	n.owner.expectInBackup("Services/"+n.name+" (program)/data.tar", n.lines)
}

// allow has the keeper of a box allow the program, and waits until the box could run it.
func (n *notesProgram) allow(box int) {
	n.t.Helper()
	n.retryUntilOK(func() error { return n.run(box, "service", "allow", n.name).err }) // the box may not know the service yet
	n.waitForState(box, "ready", "running")
}

// moveTo allows the program at one box only, and waits until it runs there.
func (n *notesProgram) moveTo(box int) {
	n.t.Helper()
	n.allow(box)
	for other := range n.boxes {
		if other != box {
			n.retryUntilOK(func() error { return n.run(other, "service", "withdraw", n.name).err })
		}
	}
	n.waitForState(box, "running")
}

// waitForState waits until a box reports one of the states for the program.
func (n *notesProgram) waitForState(box int, states ...string) {
	n.t.Helper()
	n.retryUntilOK(func() error {
		list, err := serviceapi.ListHosting.Get(n.t.Context(), n.boxes[box].Client)
		if err == nil && (len(list) != 1 || !slices.Contains(states, list[0].State)) {
			return fmt.Errorf("box %d reports %+v, want %q", box, list, states)
		}
		return err
	})
}
