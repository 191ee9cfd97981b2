//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/encryption"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

// A box of the second release is upgraded and encrypted under load, on a real ext4 volume. Its raw
// image then reveals nothing, and the old release cannot harm it.
func TestEncryption_MigratesBoxOfSecondRelease(t *testing.T) {
	t.Parallel()
	v := fscrypttest.Mount(t, 1<<30)
	old, current := buildAtCommit(t, secondReleaseCommit, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 1)
	b, err := boxproc.Start(t.Context(), c.configInDir(old, filepath.Join(v.Dir, "state")))
	must(t, err)
	c.boxes[1] = b
	must(t, c.joinBox(1, c.createInvite(0).Text))
	c.waitUntilSafe(2)
	c.restartBox(1, current)
	if _, err := c.lockCommand("on"); err == nil {
		t.Fatal("locking was turned on below format level 3")
	}
	c.restartBox(0, current)
	c.waitForLevel(layout.FormatLevel, c.boxes...)
	keyFile, err := os.ReadFile(filepath.Join(b.StateDir, statedir.KeyFile))
	must(t, err)
	secrets := append(c.storeMarkedData("before"), strings.Split(string(keyFile), "\n")[1])
	// A running box may delete files with these texts, such as a redo log, and only the wipe erases
	// those. A restart and a trim leave the texts only in the files that the migration must erase.
	c.restartBox(1, current)
	c.waitUntilSafe(2)
	must(t, exec.Command("sync", "--file-system", v.Dir).Run())
	must(t, exec.Command("fstrim", v.Dir).Run())
	const deletedText = "deleted before the migration"
	deleted := filepath.Join(v.Dir, "deleted")
	must(t, os.WriteFile(deleted, []byte(strings.Repeat(deletedText, 10<<20)), 0o600))
	if found := v.Search(secrets...); len(found) != len(secrets) {
		t.Fatalf("before the migration, the search finds only %q", found)
	}

	must(t, os.Remove(deleted))
	load := c.startWorkload()
	c.setLocking("on")
	load.waitForProgress(c.boxes...)
	load.stopAndVerify(c.boxes...)
	secrets = append(secrets, c.storeMarkedData("after")...)
	c.setLocking("off")
	diskKey, _ := clearkey.Read(b.StateDir)
	secrets = append(secrets, string(diskKey[:]))
	if found := v.Search(secrets...); len(found) != 1 || found[0] != string(diskKey[:]) {
		t.Errorf("with locking off, the image contains %q; want only the disk key", found)
	}
	c.setLocking("on")
	if c.wipeFreeSpace() == nil {
		t.Error("the wipe filled the disk of a running box")
	}
	c.waitForUnwiped(true)
	c.boxes[1].Stop()
	secrets = append(secrets, deletedText)
	if found := v.Search(secrets...); len(found) != 1 || found[0] != deletedText {
		t.Errorf("before the wipe, the image contains %q; want only the deleted text", found)
	}
	must(t, c.wipeFreeSpace())
	v.Remount()
	if found := v.Search(secrets...); len(found) > 0 {
		t.Errorf("the image of the locked box contains %q", found)
	}
	c.restartBox(1, current)
	c.waitForUnwiped(false)
	c.boxes[1].Stop()
	v.Remount()

	c.checkCannotBeClaimed(b.Config)
	c.restartBox(1, current)
	c.setLocking("on")
	c.waitForUnwiped(true) // the old release has written plaintext
	load.stopAndVerify(c.boxes...)
	c.waitUntilSafe(2)
}

func (c *testCircle) wipeFreeSpace() error {
	_, err := boxproc.RunCommand(c.t.Context(), c.boxes[1].BinaryPath, c.boxes[1].StateDir, "", "lock", "wipe")
	return err
}

// waitForUnwiped waits until box 0 reports box 1 as locked, with or without a pending wipe.
func (c *testCircle) waitForUnwiped(want bool) {
	c.t.Helper()
	c.waitUntil(fmt.Sprint("unwiped is ", want), func() bool {
		s, _ := encryption.GetLockStatus.Get(c.t.Context(), c.boxes[0].Client)
		return slices.ContainsFunc(s.Boxes, func(b encryption.BoxLockStatus) bool {
			return b.Name == "box1" && b.State == "locked" && b.Unwiped == want && strings.Contains(b.Message, "encryption wipe") == want
		})
	})
}

// configInDir adds a stopped box, and returns its configuration with another state directory.
func (c *testCircle) configInDir(program, stateDir string) boxproc.Config {
	i := c.startNewBox(program)
	c.boxes[i].Stop()
	cfg := c.boxes[i].Config
	cfg.StateDir = stateDir
	return cfg
}

func (c *testCircle) lockCommand(verb string) ([]byte, error) {
	b := c.boxes[1]
	return boxproc.RunCommand(c.t.Context(), b.BinaryPath, b.StateDir, password+"\n", "lock", verb, "--keeper", keeperLogin(1))
}

// setLocking turns locking "on" or "off", and waits until the disk of box 1 is in that state.
func (c *testCircle) setLocking(verb string) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		_, err := c.lockCommand(verb)
		return err
	})
	dir := c.boxes[1].StateDir
	c.waitUntil("locking is "+verb, func() bool {
		_, hasKey := clearkey.Read(dir)
		isLocked := statedir.DataDir(dir) != dir && !clearkey.Exists(dir) && len(statedir.UnknownFiles(os.DirFS(dir))) == 0
		return verb == "off" && hasKey || verb == "on" && isLocked
	})
}

// storeMarkedData stores files, an event and an account at box 1, and returns texts from them.
func (c *testCircle) storeMarkedData(tag string) []string {
	name, small, large, event, login := "name-"+tag, "small-"+tag, "large-"+tag, "event-"+tag, "zenobia"+tag
	d := c.newDAVClient(1, 1)
	calendar := fmt.Sprintf("%s/remote.php/dav/calendars/%s/%s/", c.boxes[1].URL(), d.login, tag)
	ics := "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTAMP:20260101T000000Z\r\n" +
		"DTSTART:20260101T000000Z\r\nSUMMARY:" + event + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
	for i, r := range []davResponse{
		d.requestFile("PUT", name, small),
		d.requestFile("PUT", tag, strings.Repeat(large, 300_000)),
		d.requestURL("MKCALENDAR", calendar, ""),
		d.requestURL("PUT", calendar+"1.ics", ics, "Content-Type", "text/calendar"),
	} {
		if r.statusCode != http.StatusCreated {
			c.t.Fatalf("request %d: %d %s", i, r.statusCode, r.body)
		}
	}
	c.inviteUser(1, 1, login, login)
	c.waitUntilSafe(2)
	return []string{name, small, large, event, login}
}

// checkCannotBeClaimed runs a box that cannot read its data, and tries to create a circle on it.
func (c *testCircle) checkCannotBeClaimed(cfg boxproc.Config) {
	cfg.LogFile += ".old" // this box is expected to log errors
	b, err := boxproc.Start(c.t.Context(), cfg)
	must(c.t, err)
	defer b.Stop()
	who := boxapi.KeeperCredentials{Login: "fox", Password: password}
	err = boxapi.CreateCircle.Run(c.t.Context(), b.Client, boxapi.CreateCircleRequest{CircleName: "Foxes", HouseName: "Den", BoxName: "den", KeeperCredentials: who})
	if _, statErr := os.Stat(filepath.Join(cfg.StateDir, statedir.KeyFile)); err == nil || statErr == nil {
		c.t.Errorf("the old release treats the box as new: %v", err)
	}
}
