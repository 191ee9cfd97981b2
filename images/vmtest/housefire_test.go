//go:build night

package vmtest

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/images/layout"
	"redhen/provision/testtier/testkit"
)

// newHouses creates n houses that share nothing but a simulated internet.
func newHouses(t *testing.T, n int) (houses []*House) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("houses are network namespaces, which need root")
	}
	for _, tool := range []string{"ip", "rclone", "chromium"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%s is not installed: make setup", tool)
		}
	}
	all, err := NewInternet()
	t.Cleanup(all.Close)
	if err != nil {
		t.Fatalf("this kernel gives no network namespaces: %v", err)
	}
	for range n {
		h, err := all.AddHouse()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(h.Close)
		houses = append(houses, h)
	}
	return houses
}

// startInHouse starts a box from disk in the house h.
func startInHouse(t *testing.T, h *House, disk string, extra ...string) *Machine {
	t.Helper()
	return startMachine(t, Config{
		Board: layout.AMD64, DiskImagePath: disk, Dir: t.TempDir(), HouseNetwork: h, MemoryMiB: 512,
		DirectBoot: true, ExtraKernelParams: layout.VoterPromotionDelayKernelArg(2 * time.Second), ExtraQEMUArgs: extra,
	})
}

// newBlankCard returns the path of an empty card image.
func newBlankCard(t *testing.T) string {
	t.Helper()
	disk := filepath.Join(t.TempDir(), "card")
	if err := os.WriteFile(disk, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(disk, cardSize); err != nil {
		t.Fatal(err)
	}
	return disk
}

// TestCircle_SetUpAndRecoverFromHouseFire follows three friends from setting up a circle to
// recovering from a fire.
//
// Anna claims a box and has it write a gift card for Ben, whose box joins by itself when he plugs
// it in. Clara's box is paired with the QR code on Anna's screen. Anna uploads files, and then her
// house burns down. She logs in at Ben's box, finds all her files and continues to work. Finally a
// new box replaces the lost one, and the circle is complete again.
func TestCircle_SetUpAndRecoverFromHouseFire(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	houses := newHouses(t, 3)
	mill, oak, weir := houses[0], houses[1], houses[2]

	gift, annasCard := newBlankCard(t), newFlashedCard(t)
	millBox := startInHouse(t, mill, annasCard, "-drive", "file="+gift+",format=raw,if=none,id=reader,cache=unsafe", "-device", "virtio-blk-pci,drive=reader,addr=0x1e")
	waitForPage(t, millBox, "/", "Hello")
	claimBox(t, millBox)
	anna := newUser(t, millBox, "anna", testPassword).logIn()
	anna.waitForPublicAddr(mill)
	code := anna.writeGiftCardViaAPI(gift)
	if _, err := millBox.RunMonitorCommand("drive_del reader"); err != nil { // take the card out of the box
		t.Fatal(err)
	}

	oakBox := startInHouse(t, oak, gift)
	anna.approveJoin(stepTimeout)
	ben := newUser(t, oakBox, "ben", "an oak and a robin")
	ben.claimGiftAndLogIn(code)
	anna.waitForStatus("safe in two houses", stepTimeout, safeInHouses(2))

	weirBox := startInHouse(t, weir, newFlashedCard(t))
	waitForPage(t, weirBox, "/", "Hello")
	clara := newUser(t, weirBox, "clara", "seven warm eggs")
	clara.submitJoinForm(anna.createInvite(), "The Weir", "weir")
	anna.approveJoin(stepTimeout)
	anna.waitForStatus("safe in three houses", stepTimeout, safeInHouses(3))

	files := generateFiles(t, 40)
	runRclone(t, millBox, "copy", files, ":webdav:photos")
	anna.waitForStatus("all of it is safe", stepTimeout, safeInHouses(3))
	millBox.CutPower()
	if err := os.Remove(annasCard); err != nil {
		t.Fatal(err)
	}
	t.Log("Mill Lane has burned down")

	newUser(t, oakBox, "anna", testPassword).logIn()
	runRclone(t, oakBox, "check", "--download", files, ":webdav:photos")
	putFile(t, oakBox, "after the fire.txt", "we are all well")
	rebuiltBox := startInHouse(t, mill, newFlashedCard(t))
	waitForPage(t, rebuiltBox, "/", "Hello")
	ben.logIn()
	back := newUser(t, rebuiltBox, "anna", testPassword)
	back.submitJoinForm(ben.createInvite(), "Mill Lane, rebuilt", "mill2")
	ben.approveJoin(stepTimeout)
	ben.replaceLostBox("mill", "Mill Lane", "mill2")
	clara.logIn().replaceLostBox("mill", "Mill Lane", "mill2") // two of the three keepers must agree
	ben.waitForStatus("the circle is whole", 2*stepTimeout, safeInHouses(3))
	back.waitForLogin()
	runRclone(t, rebuiltBox, "check", "--download", files, ":webdav:photos")
	checkFile(t, rebuiltBox, "after the fire.txt", "we are all well")
}

// waitForPublicAddr waits until the box knows its public address. A box that it preconfigures for a
// friend needs that address to join the circle.
func (u *testUser) waitForPublicAddr(h *House) {
	u.t.Helper()
	var box struct{ Addresses []netip.AddrPort }
	if !testkit.Poll(stepTimeout, 2*time.Second, func() bool {
		u.callAPI(http.MethodGet, "/v1/box", nil, &box)
		return slices.Contains(box.Addresses, netip.AddrPortFrom(h.PublicAddr, p2pPort))
	}) {
		u.t.Fatalf("the box does not know its address %s: %v", h.PublicAddr, box.Addresses)
	}
}

// writeGiftCardViaAPI has the box write the SD card for a gift, which is a box that is
// preconfigured to join the circle. It returns the code that the recipient enters to become that
// box's keeper.
func (u *testUser) writeGiftCardViaAPI(card string) string {
	u.t.Helper()
	begin := time.Now()
	var g struct{ Written, Code string }
	order := map[string]any{"house": "Oak Street", "box": "oak", "keeper": "ben", "onto": "/dev/vdb", "any-disk": true}
	u.callAPI(http.MethodPost, "/v1/gifts", order, &g)
	if g.Written == "" || !bootPartitionContains(u.t, card, "Oak Street") {
		u.t.Fatalf("baked %q, and the card names its house: %t", g.Written, bootPartitionContains(u.t, card, "Oak Street"))
	}
	u.t.Logf("the box baked a card in %.0f s", time.Since(begin).Seconds())
	return g.Code
}

// claimGiftAndLogIn enters the code that came with a box received as a gift, which makes the user
// that box's keeper, and logs in.
func (u *testUser) claimGiftAndLogIn(code string) {
	u.t.Helper()
	waitForPage(u.t, u.machine, "/receive", "Oak Street")
	u.submitForm("/receive", url.Values{"code": {code}, "person": {"Ben"}, "login": {u.login}, "password": {u.password}})
	u.logIn()
}

// submitJoinForm submits the join form that a friend's invite link leads to.
func (u *testUser) submitJoinForm(link, house, box string) {
	u.t.Helper()
	if !strings.HasPrefix(link, "http://redhen.local/p#") {
		u.t.Fatalf("the code says %q", link)
	}
	u.submitForm("/join", url.Values{"ticket": {link}, "house": {house}, "box": {box}, "person": {u.login}, "login": {u.login}, "password": {u.password}})
}

// waitForLogin waits until the user can log in at a box that has just joined the circle.
func (u *testUser) waitForLogin() {
	u.t.Helper()
	testkit.Eventually(u.t, stepTimeout, 2*time.Second, func() error {
		_, err := u.fetchPage(http.MethodPost, "/login", strings.NewReader(url.Values{"login": {u.login}, "password": {u.password}}.Encode()))
		return err
	})
}

// replaceLostBox uses the web form to declare that the box named lost was destroyed together with
// its house, and that the box named replacement takes its place. It submits the form again if the
// request fails.
func (u *testUser) replaceLostBox(lost, house, replacement string) {
	u.t.Helper()
	form := url.Values{"box": {lost}, "confirm": {house}, "replacement": {replacement}, "password": {u.password}}
	pageContent, sent := "", false
	for deadline := time.Now().Add(stepTimeout); time.Now().Before(deadline); time.Sleep(2 * time.Second) {
		pageContent = visibleText(u.openPage("/circle/gone?box=" + lost))
		switch offered := strings.Contains(pageContent, replacement); {
		case !offered && sent: // the earlier request took effect after all
			return
		case offered:
			page, err := u.fetchPage(http.MethodPost, "/circle/gone", strings.NewReader(form.Encode()))
			if err == nil {
				return
			}
			pageContent, sent = visibleText(page), true
			u.t.Logf("%s is told: %v: %.300s", u.login, err, pageContent)
		}
	}
	u.t.Fatalf("%s cannot say that %s takes the place of %s: %.2000s", u.login, replacement, lost, pageContent)
}

// generateFiles creates a directory with n files that all have different content.
func generateFiles(t *testing.T, n int) string {
	t.Helper()
	dir := t.TempDir()
	for i := range n {
		b := []byte(strings.Repeat(fmt.Sprintf("picture %d of the hens\n", i), 2000*(i%10)+100))
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("hen %02d.txt", i)), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// runRclone runs rclone against Anna's files on a box.
func runRclone(t *testing.T, m *Machine, args ...string) {
	t.Helper()
	secret, err := exec.Command("rclone", "obscure", testPassword).Output()
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	cmd := exec.CommandContext(t.Context(), "rclone", append([]string{"--config", "/dev/null", "--webdav-url", m.URL() + "/dav/anna", "--webdav-user", "anna",
		"--webdav-pass", strings.TrimSpace(string(secret)), "--webdav-vendor", "other", "--transfers", "2", "--checkers", "2"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("rclone %s: %v\n%s", args[0], err, out)
	}
	t.Logf("rclone %s took %.0f s", args[0], time.Since(begin).Seconds())
}
