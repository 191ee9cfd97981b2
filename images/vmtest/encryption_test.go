//go:build night

package vmtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/images/disk/card"
	"redhen/images/layout"
)

const (
	secretFileName = "where-the-hens-hide-their-eggs.txt"
	secretContent  = "The eggs are behind the third bale of straw."
	unlockAlarm    = `"unlock-approval"` // the code of the fault in a box's status
	// maxUnlockSlowdown limits the time of an encrypted start, as a multiple of an unencrypted one. It is
	// usually 1.3. A limit in seconds would depend on how fast the host runs the emulator.
	maxUnlockSlowdown = 1.5
)

// TestEncryption_PiImage encrypts a Raspberry Pi that already has a file. The box restarts without a
// person, needs a keeper's approval behind another router, and accepts its keeper's password when
// the friend's box is off. The test compares times, so it does not run in parallel.
func TestEncryption_PiImage(t *testing.T) {
	houses := newHouses(t, 5)
	unencrypted := newEncryptionFixture(t, houses[2:4], Config{Board: layout.ARM64})
	unencrypted.box.CutPower()
	f := newEncryptionFixture(t, houses[:2], Config{Board: layout.ARM64})
	f.turnOnLocking()
	f.checkRevealsNothing(f.box.DiskImagePath)
	var delays []time.Duration
	var slowdowns []float64
	for range 5 { // the boxes take turns, so that the host's load affects both alike
		with, without := f.timeRestart(), unencrypted.timeRestart()
		delays = append(delays, with-without)
		slowdowns = append(slowdowns, with.Seconds()/without.Seconds())
	}
	slices.Sort(delays)
	slices.Sort(slowdowns)
	t.Logf("encryption delayed the restarts by %v", delays)
	if median := slowdowns[len(slowdowns)/2]; median > maxUnlockSlowdown {
		t.Errorf("the median restart takes %.2f times as long with encryption, want at most %v", median, maxUnlockSlowdown)
	}
	if f.isFriendAlarmed() {
		t.Error("a restart at home alarmed the keepers")
	}

	f.restartIn(houses[4]) // QEMU derives a router's hardware address from the house's IP address
	waitUntil(t, f.box, "the friend is alarmed", f.isFriendAlarmed)
	time.Sleep(20 * time.Second) // the box repeats its request several times
	f.waitForLockedPage()
	f.anna.callAPI(http.MethodPost, "/v1/lock/approve", map[string]string{"keeper": "anna", "password": testPassword, "box": readLockStatus(f.anna).ID}, &struct{}{})
	f.waitForFile()

	f.stopFriend()
	f.restartIn(f.home)
	f.waitForLockedPage()
	f.submitPassword("not the password")
	f.waitForLockedPage()
	f.submitPassword(f.clara().password)
	f.waitForFile()
	f.checkRevealsNothing(f.box.DiskImagePath)
}

// TestEncryption_PCImage locks a PC, moves its data to a USB disk, which is then locked too, and
// installs an update.
func TestEncryption_PCImage(t *testing.T) {
	ssd := newBlankCard(t)
	f := newEncryptionFixture(t, newHouses(t, 2), Config{Board: layout.AMD64, ExtraQEMUArgs: usbArgs(ssd, "")})
	f.turnOnLocking()
	f.checkRevealsNothing(f.box.DiskImagePath)
	f.restartIn(f.home)
	f.waitForFile()

	var disks []struct{ Device, Name string }
	if f.clara().callAPI(http.MethodGet, "/v1/disks", nil, &disks); len(disks) != 1 {
		t.Fatalf("the box offers the disks %+v", disks)
	}
	f.clara().callAPI(http.MethodPost, "/v1/disks", map[string]string{"device": disks[0].Device, "typed": disks[0].Name}, &struct{}{})
	waitUntil(t, f.box, "the box has restarted twice", func() bool { return bootCount(f.box, layout.SlotA) >= 3 })
	checkConsole(t, f.box, "redhen init: moved")
	f.waitForFile()
	waitUntil(t, f.box, "the box is locked again", func() bool { return readLockStatus(f.clara()).State == "locked" })

	u := updateFixture{t: t, dir: t.TempDir(), keeper: "clara", password: f.clara().password}
	u.mustInstall(f.box, u.buildUpdate("next", 1, "", 10*time.Minute))
	waitUntil(t, f.box, "the update is confirmed", func() bool { return hasBootEntry(t, f.box.DiskImagePath, "redhen-2-b.conf") })
	f.waitForFile()
	f.checkRevealsNothing(f.box.DiskImagePath, ssd)
	f.checkNeedsRecoveryCode()
}

// TestEncryption_UEFIARM64Image covers Debian's kernel for ARM, which has other cipher modules.
func TestEncryption_UEFIARM64Image(t *testing.T) {
	f := newEncryptionFixture(t, newHouses(t, 2), Config{Board: layout.UEFIARM64})
	f.turnOnLocking()
	f.checkRevealsNothing(f.box.DiskImagePath)
	f.checkNeedsRecoveryCode()
}

// encryptionFixture is a circle of two houses. Clara's box runs an image. The box of her friend Anna
// is a process on the host, which is much faster.
type encryptionFixture struct {
	t            *testing.T
	box          *Machine // Clara's
	home         *House
	anna         *testUser
	stopFriend   func()
	recoveryCode string
}

// newEncryptionFixture returns an unencrypted circle whose secret file is readable on Clara's card.
func newEncryptionFixture(t *testing.T, houses []*House, c Config) *encryptionFixture {
	requireEmulator(t, c.Board)
	f := &encryptionFixture{t: t, home: houses[1]}
	c.Dir, c.DiskImagePath, c.HouseNetwork, c.MemoryMiB = t.TempDir(), newBlankCard(t), f.home, 512
	if err := WriteCardImage(imagePath(t, c.Board), c.DiskImagePath, cardSize); err != nil {
		t.Fatal(err)
	}
	f.startFriend(houses[0])
	settings, code := f.anna.createGift("Oak Wood", "clara")
	editBootPartition(t, c.DiskImagePath, func(fat *card.FATPartition) error { return fat.WriteFile(layout.SettingsFile, settings) })
	f.box = startMachine(t, c)
	f.clara().claimGift("Oak Wood", code)
	f.clara().davRequest(http.MethodPut, secretFileName, bytes.Repeat([]byte(secretContent), 10_000))
	waitUntil(t, f.box, "the card reveals the file and its name", func() bool { return len(findSecrets(t, c.DiskImagePath)) == 2 })
	return f
}

// startFriend starts Anna's box. Its file system cannot encrypt, so it never restarts to migrate.
func (f *encryptionFixture) startFriend(h *House) {
	t := f.t
	program, volume := filepath.Join(rootTreePath(t, layout.AMD64), "user/redhen"), fscrypttest.Mount(t, 4<<30, "-O", "^encrypt")
	cmd := h.Command(t.Context(), program, "run", "--state", filepath.Join(volume.Dir, "state"), "--http", lanWebIP+":80", "--no-lan")
	var output bytes.Buffer
	cmd.Stderr = &output
	port, err := h.startHTTPProxy()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	f.stopFriend = func() { cmd.Process.Kill() }
	t.Cleanup(func() {
		cmd.Wait() // the end of the test has killed the process
		if t.Failed() {
			t.Logf("log of the friend's box:\n%s", &output)
		}
	})
	friend := &Machine{hostHTTPPort: port}
	waitForPage(t, friend, "/", "Hello")
	claimBox(t, friend)
	f.anna = newUser(t, friend, "anna", testPassword).logIn()
	f.anna.waitForPublicAddr(h)
}

func (f *encryptionFixture) clara() *testUser { return newUser(f.t, f.box, "clara", "seven warm eggs") }

// boxLockStatus is one box in the response of GET /v1/lock.
type boxLockStatus struct {
	ID, Name, State string
	Unwiped         bool
}

// readLockStatus returns what the box of a keeper knows about Clara's box.
func readLockStatus(keeper *testUser) boxLockStatus {
	var status struct{ Boxes []boxLockStatus }
	keeper.callAPI(http.MethodGet, "/v1/lock", nil, &status)
	for _, b := range status.Boxes {
		if b.Name != "mill" {
			return b
		}
	}
	return boxLockStatus{}
}

// turnOnLocking has Anna turn on locking, and waits until Clara's box has migrated and is locked.
func (f *encryptionFixture) turnOnLocking() {
	var response struct{ RecoveryCode string }
	f.anna.callAPI(http.MethodPost, "/v1/lock/on", map[string]string{"keeper": "anna", "password": testPassword}, &response)
	f.recoveryCode = response.RecoveryCode
	begin, last := time.Now(), ""
	waitUntil(f.t, f.box, "the box is locked", func() bool {
		if state := readLockStatus(f.anna).State; state != last {
			last = state
			f.t.Logf("the state is %q after %.0f s", state, time.Since(begin).Seconds())
		}
		if last == "unsupported" || last == "failed" || last == "untested" {
			f.t.Fatalf("the box does not lock:\n%s", f.clara().logIn().openPage("/box/log.txt"))
		}
		return last == "locked"
	})
	if readLockStatus(f.anna).Unwiped {
		f.t.Error("the box has not wiped its free space")
	}
}

// restartIn cuts the power of Clara's box and plugs it in at a house.
func (f *encryptionFixture) restartIn(h *House) {
	f.box.CutPower()
	c := f.box.Config
	c.HouseNetwork, c.Dir = h, f.t.TempDir() // with an empty console log
	f.box = startMachine(f.t, c)
}

// timeRestart starts the box, reads the file and cuts the power. It returns the time from the end of
// init to the file. What runs before that does not depend on encryption and would only add noise.
func (f *encryptionFixture) timeRestart() time.Duration {
	f.restartIn(f.home)
	defer f.box.CutPower()
	waitUntil(f.t, f.box, "init has finished", func() bool { return bootCount(f.box, layout.SlotA) > 0 })
	begin := time.Now()
	f.waitForFile()
	return time.Since(begin).Round(100 * time.Millisecond)
}

func (f *encryptionFixture) waitForLoginPage() {
	waitUntil(f.t, f.box, "the login page appears", func() bool {
		// A request that is sent before the box has an address hangs for several seconds.
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		defer cancel()
		_, ok := f.box.GetPage(ctx, "/login")
		return ok
	})
}

func (f *encryptionFixture) waitForFile() {
	f.waitForLoginPage()
	if got := f.clara().davRequest(http.MethodGet, secretFileName, nil); string(got) != strings.Repeat(secretContent, 10_000) {
		f.t.Fatalf("the file has changed to %d bytes: %.100q", len(got), got)
	}
}

func (f *encryptionFixture) isFriendAlarmed() bool {
	var status struct{ Faults json.RawMessage }
	f.anna.callAPI(http.MethodGet, "/v1/status", nil, &status)
	return bytes.Contains(status.Faults, []byte(unlockAlarm))
}

func (f *encryptionFixture) showsLockedPage() bool {
	page, isServing := f.box.GetPage(f.t.Context(), "/login")
	if isServing {
		f.t.Fatal("the box is unlocked")
	}
	return strings.Contains(page, "This box is locked")
}

// submitPassword fills in the form of the locked page. The caller checks the effect.
func (f *encryptionFixture) submitPassword(password string) {
	begin := time.Now()
	page, err := f.clara().fetchPage(http.MethodPost, "/unlock", strings.NewReader(url.Values{"password": {password}}.Encode()))
	f.t.Logf("the form answers after %.1f s: %v: %.300s", time.Since(begin).Seconds(), err, visibleText(page))
}

func (f *encryptionFixture) waitForLockedPage() {
	waitUntil(f.t, f.box, "the box says that it is locked", f.showsLockedPage)
}

// checkNeedsRecoveryCode checks that the box stays locked without its friend until it gets the code.
func (f *encryptionFixture) checkNeedsRecoveryCode() {
	f.stopFriend()
	f.restartIn(f.home)
	f.waitForLockedPage()
	f.submitPassword(f.recoveryCode)
	f.waitForFile()
}

// checkRevealsNothing cuts the power and searches the raw disks.
func (f *encryptionFixture) checkRevealsNothing(disks ...string) {
	f.box.CutPower()
	for _, disk := range disks {
		if found := findSecrets(f.t, disk); found != nil {
			f.t.Errorf("%s reveals %q", disk, found)
		}
	}
}

// findSecrets returns the secret file's name and content, as far as they occur in a disk image.
func findSecrets(t *testing.T, disk string) (found []string) {
	const step, overlap = 1 << 20, 1 << 10
	image, err := os.Open(disk)
	if err != nil {
		t.Fatal(err)
	}
	defer image.Close()
	buf := make([]byte, step+overlap)
	for offset := int64(0); err == nil; offset += step {
		var n int
		n, err = image.ReadAt(buf, offset)
		for _, secret := range []string{secretFileName, secretContent} {
			if !slices.Contains(found, secret) && bytes.Contains(buf[:n], []byte(secret)) {
				found = append(found, secret)
			}
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return found
}

// checkCardCanEncrypt mounts a copy of the machine's data partition and encrypts a directory on it.
func checkCardCanEncrypt(t *testing.T, m *Machine) {
	dir := t.TempDir()
	mustRun(t, exec.Command("mount", "-o", fmt.Sprint("loop,offset=", layout.DataPartitionOffset), snapshotCard(t, m), dir))
	defer mustRun(t, exec.Command("umount", "--lazy", dir))
	if err := fscrypt.CheckSupport(fscrypt.Kernel{}, filepath.Join(dir, "probe")); err != nil {
		t.Errorf("encrypt a directory on the card: %v", err)
	}
}
