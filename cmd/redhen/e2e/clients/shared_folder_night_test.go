//go:build night

package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier"
)

// sharedFolderRun is a folder that anna shares with the test user, and the laptops of both.
type sharedFolderRun struct {
	t              *testing.T
	anna, mia      *syncLaptop
	program, mount string // the program also names anna's folder
	membersPath    string
	want           map[string]fileHash // the files that the folder should have
}

// TestSharedFolder_TwoEditorsAndTheOwnersHouseBurns has two users at two houses edit one shared
// folder with real clients. The member deletes the mount, the owner's house is destroyed, and the
// share ends. The owner must keep every file.
func TestSharedFolder_TwoEditorsAndTheOwnersHouseBurns(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	session := c.newKeeperSession(t)
	var runs []*sharedFolderRun
	for _, program := range []string{"nextcloudcmd", "owncloudcmd"} {
		r := c.shareFolderFromLaptop(t, session, program)
		r.checkEditing(session)
		r.checkMountCannotBeDeleted()
		runs = append(runs, r)
	}
	runs[0].checkRclone()
	c.waitUntilReplicated(1)

	c.boxes[0].Kill()
	if err := os.RemoveAll(c.boxes[0].StateDir); err != nil {
		t.Fatal(err)
	}
	for _, r := range runs {
		r.write(r.mia, "/cakes/after the fire.txt", 20)
		r.mia.syncUntilSuccess()
		r.anna.setTarget(c.boxes[2])
		r.write(r.anna, "/soup.txt", 21)
		r.syncAndCompare("after the fire")
	}

	session.baseURL = c.boxes[2].URL()
	session.submit("/login", url.Values{"login": {"anna"}, "password": {testPassword}})
	for _, r := range runs {
		r.checkEndOfShare(session)
	}
}

func (c *testCircle) shareFolderFromLaptop(t *testing.T, session *keeperSession, program string) *sharedFolderRun {
	device, err := boxapi.AddAppPassword.Call(c.ctx, c.boxes[0].Client, boxapi.AddAppPasswordRequest{Login: "anna", Label: program})
	if err != nil {
		t.Fatal(err)
	}
	r := &sharedFolderRun{
		t: t, anna: c.newLaptopForUser(t, "anna", device.Password, program, 0, ""), mia: c.newLaptop(t, program, 1, ""),
		program: program, mount: program + " (anna)", want: map[string]fileHash{},
	}
	r.anna.writeFile("private.txt", 1, 100)
	r.mia.writeFile("own.txt", 2, 100) // the client prompts before it deletes the last file
	for i, name := range []string{"/soup.txt", "/old.txt", "/cakes/apple.txt"} {
		r.write(r.anna, name, uint64(3+i))
	}
	r.anna.mustSync()
	c.eventually("the folder itself can be shared", func(context.Context) error {
		if page, _ := session.submit("/share?pick=/"+program, nil); !strings.Contains(page, `value="edit"`) {
			return errors.New(page)
		}
		return nil
	})
	session.submit("/share", url.Values{"pick": {"/" + program}, "who": {session.userAccountID}, "may": {"add"}, "do": {"send"}})
	page, _ := session.submit("/files/anna/"+program, nil)
	r.membersPath = regexp.MustCompile(`/albums/[\w.]+/people`).FindString(page)
	r.syncAndCompare("after sharing")
	return r
}

// folderOn returns the name that the shared folder has on a laptop.
func (r *sharedFolderRun) folderOn(l *syncLaptop) string {
	if l == r.anna {
		return r.program
	}
	return r.mount
}

func (r *sharedFolderRun) write(l *syncLaptop, name string, seed uint64) {
	l.writeFile(r.folderOn(l)+name, seed, 2000)
	r.want[name] = seededHash(seed, 2000)
}

// syncAndCompare syncs both laptops, and checks that each then has exactly the expected files.
func (r *sharedFolderRun) syncAndCompare(what string) {
	r.t.Helper()
	for _, l := range []*syncLaptop{r.mia, r.anna, r.mia} {
		l.syncUntilSuccess()
	}
	for _, l := range []*syncLaptop{r.anna, r.mia} {
		if diff := cmp.Diff(r.want, hashLocalTree(r.t, l.localPath(r.folderOn(l)))); diff != "" {
			r.t.Fatalf("%s, in %s (-want +got):\n%s", what, r.folderOn(l), diff)
		}
	}
	for name := range r.anna.fileHashes() {
		if strings.Contains(name, "(anna)") {
			r.t.Fatalf("%s: the owner has a second folder: %s", what, name)
		}
	}
}

// checkEditing raises the member's level after her client has cached the permissions of a subfolder.
func (r *sharedFolderRun) checkEditing(session *keeperSession) {
	session.setAlbumPermission(r.membersPath, "add", "edit")
	r.mia.mustSync()
	r.write(r.mia, "/cakes/apple.txt", 10)
	r.write(r.anna, "/soup.txt", 11)
	r.mia.writeFile(r.mount+"/baking.mp4", 12, 12_000_000) // large enough for a chunked upload
	r.want["/baking.mp4"] = seededHash(12, 12_000_000)
	r.mia.must(os.Rename(r.mia.localPath(r.mount+"/old.txt"), r.mia.localPath(r.mount+"/cakes/plum.txt")))
	r.want["/cakes/plum.txt"] = r.want["/old.txt"]
	delete(r.want, "/old.txt")
	r.syncAndCompare("after both have edited")
}

func (r *sharedFolderRun) checkMountCannotBeDeleted() {
	r.mia.must(os.RemoveAll(r.mia.localPath(r.mount)))
	_, _ = r.mia.trySync() // the run in which the client restores the folder reports an error
	r.syncAndCompare("after the member has deleted the mount")
}

// checkRclone edits the folder with rclone, which can neither delete the mount nor empty it by
// mirroring an empty folder to the root.
func (r *sharedFolderRun) checkRclone() {
	c, rclone := r.mia.c, testtier.RequireTool(r.t, "rclone")
	obscured, err := runProgram(r.t, r.mia.homeDir, c.appPassword, rclone, "obscure", "-")
	r.mia.must(err)
	remote := fmt.Sprintf(":webdav,vendor=nextcloud,url=%q,user=%s,pass=%s:", c.boxes[1].URL()+"/remote.php/dav/files/"+testUser, testUser, strings.TrimSpace(obscured))
	run := func(args ...string) error {
		out, err := runProgram(r.t, r.mia.homeDir, "", rclone, append(args, "--retries", "1", "--low-level-retries", "1")...)
		if err != nil {
			return fmt.Errorf("rclone %s: %w\n%s", args[0], err, out)
		}
		return nil
	}
	source := c.newLaptop(r.t, r.program, 1, "") // only its local folder is used
	source.writeFile("own.txt", 2, 100)
	r.mia.must(run("sync", source.syncDir, remote))
	source.writeFile("soup.txt", 15, 2000)
	r.mia.must(run("copyto", source.localPath("soup.txt"), remote+r.mount+"/soup.txt"))
	r.want["/soup.txt"] = seededHash(15, 2000)
	if run("purge", remote+r.mount) == nil {
		r.t.Error("rclone has deleted the mount")
	}
	r.syncAndCompare("after rclone")
}

// checkEndOfShare ends the share while the member has a file that is not uploaded yet.
func (r *sharedFolderRun) checkEndOfShare(session *keeperSession) {
	r.mia.writeFile(r.mount+"/unsent.txt", 30, 300)
	session.submit(r.membersPath, url.Values{"what": {"end"}})
	r.mia.syncUntilSuccess()
	r.mia.syncUntilSuccess()
	if got := hashLocalTree(r.t, r.mia.localPath(r.mount)); !maps.Equal(got, map[string]fileHash{"/unsent.txt": seededHash(30, 300)}) {
		r.t.Errorf("%s keeps %v, want only the unsent file", r.mount, got)
	}
	r.mia.c.wantFile(1, r.mount+"/unsent.txt", seededHash(30, 300))

	r.anna.must(os.RemoveAll(r.anna.syncDir)) // an empty laptop shows what the remaining houses have
	r.anna.must(os.Mkdir(r.anna.syncDir, 0o755))
	r.anna.syncUntilSuccess()
	if diff := cmp.Diff(r.want, hashLocalTree(r.t, r.anna.localPath(r.program))); diff != "" {
		r.t.Errorf("the owner's files after the share has ended (-want +got):\n%s", diff)
	}
}
