//go:build e2e && night

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/raftnode/fsm/datakind"
)

// buildNotesImage returns the path of an image archive with the program "notes" of package hosted.
func buildNotesImage(t *testing.T) string {
	t.Helper()
	return buildOnce("notes.tar", func(path string) {
		dir := t.TempDir()
		cmd := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s", "-o", dir, "../hosted/testdata/notes")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
		image := imagetest.New(t, runtime.GOARCH, imagetest.Config{Entrypoint: []string{"/notes"}, User: "1000:1000"}, imagetest.Dir(t, dir))
		must(t, os.WriteFile(path, imagetest.Archive(t, image), 0o600))
	})
}

// notesProgram is a hosted program that appends lines to a file in its data folder.
type notesProgram struct {
	*encryptedCircle
	owner        *sampleOwner
	name, secret string
	lines        string // all that were written
}

// installNotes installs the program from an image archive, and runs it at the owner's box.
func (o *sampleOwner) installNotes(image string) *notesProgram {
	o.t.Helper()
	n := &notesProgram{encryptedCircle: o.circle, owner: o, name: o.name + "-notes", secret: secretText + "-of-the-notes"}
	secrets := filepath.Join(o.t.TempDir(), "secrets.env")
	must(o.t, os.WriteFile(secrets, []byte("NOTES_SECRET="+n.secret+"\n"), 0o600))
	o.run("service", "install", n.name, "--archive", image, "--audience", "public", "--port", "8080",
		"--volume", "/data", "--memory", "64M", "--disk", "32M", "--secret-env-file", secrets)
	n.moveTo(o.box)
	return n
}

func (n *notesProgram) url(path string) string {
	return "https://" + n.name + "." + publicname.CircleDomain + path
}

// samples lists the kinds of data that the program has.
func (n *notesProgram) samples() []sampleRecipe {
	return []sampleRecipe{
		{datakind.Programs, n.createData},
		{datakind.ProgramSecrets, func() verifyFunc { return n.newVisitor().finds(n.url("/secret"), n.secret) }},
	}
}

// createData writes the first line. The check wants exactly the lines that have been written by then,
// from the running program and in the newest snapshot.
func (n *notesProgram) createData() verifyFunc {
	n.write(n.owner.box, n.owner.text)
	return func(box int) error {
		r := n.newVisitor().get(box, n.url("/notes"))
		if r.err != nil || r.body != n.lines {
			return fmt.Errorf("the program answers %q, %v; want %q", r.body, r.err, n.lines)
		}
		return n.run(box, "service", "download", n.name, "-", "--as", n.owner.login).want(n.lines)
	}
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
