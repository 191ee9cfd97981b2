//go:build night

package vmtest

import (
	"bytes"
	"context"
	draw "image"
	"image/jpeg"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/images/layout"
)

// TestGift_NeedsOnlyToBePluggedIn checks that a gift, a box that is preconfigured for a friend,
// needs no setup beyond being plugged in. Anna, whose box is one of two, creates a gift on its web
// page and has the box write the gift's system onto a USB stick. Clara boots from the stick and
// becomes the new box's keeper by entering the printed code in a browser. The clock of her box was
// never set.
func TestGift_NeedsOnlyToBePluggedIn(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	houses := newHouses(t, 3)
	stick := newBlankCard(t)
	mill := startInHouse(t, houses[0], newFlashedCard(t), usbArgs("", stick)...)
	waitForPage(t, mill, "/", "Hello")
	claimBox(t, mill)
	anna := newUser(t, mill, "anna", testPassword).logIn()
	anna.waitForPublicAddr(houses[0])
	anna.addPeerProcess(houses[1])

	code := anna.writeGiftToStick("Hill Farm", "clara")
	runMonitorCommands(t, mill, "device_del reader")
	// Boot through the boot loader, with the command line that the giver's box wrote.
	hill := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: stick, Dir: t.TempDir(), HouseNetwork: houses[2], MemoryMiB: 512, ExtraQEMUArgs: unsetClockArgs})
	waitForPage(t, hill, "/receive", "Hill Farm")
	waitForClockSync(t, hill)
	photo := newUser(t, hill, "clara", "seven warm eggs").claimGiftInBrowser(code)
	if got := newUser(t, mill, "clara", "seven warm eggs").davRequest(http.MethodGet, "hens.jpg", nil); !bytes.Equal(got, photo) {
		t.Errorf("the photo has %d bytes at Mill Lane, want %d", len(got), len(photo))
	}
}

// TestGift_JoinsWhenCableArrivesLate switches on a gift (a box that is preconfigured to join a
// circle) whose clock was never set, and plugs in its network cable ten minutes later. The box then
// joins the circle by itself.
func TestGift_JoinsWhenCableArrivesLate(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel() // this test sleeps most of the time
	anna := startHostCircle(t)
	settings, code := anna.createGift("The Weir", "dora")
	disk := newFlashedCard(t)
	writeGiftSettings(t, disk, settings)
	m := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: disk, Dir: t.TempDir(), DirectBoot: true, HostPeerAddr: anna.p2pAddr, ExtraQEMUArgs: unsetClockArgs})
	if err := m.SetCableUnplugged(true); err != nil {
		t.Fatal(err)
	}
	time.Sleep(10 * time.Minute)
	if err := m.SetCableUnplugged(false); err != nil {
		t.Fatal(err)
	}
	waitForPage(t, m, "/receive", "The Weir")
	waitForClockSync(t, m)
	dora := newUser(t, m, "dora", "eight cold eggs")
	dora.claimGift("The Weir", code)
	dora.davRequest(http.MethodPut, "hens.txt", []byte("what the hens said"))
}

// addPeerProcess has a box in the house h join the user's circle. That box is a plain process
// instead of a virtual machine.
func (u *testUser) addPeerProcess(h *House) {
	u.t.Helper()
	program, dir := filepath.Join(rootTreePath(u.t, layout.AMD64), "user/redhen"), u.t.TempDir()
	box := h.Command(context.WithoutCancel(u.t.Context()), program, "run", "--state", dir, "--http", "", "--promote-after", "2s", "--with-parent")
	in, err := box.StdinPipe()
	if err == nil {
		err = box.Start()
	}
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() {
		in.Close() // the process exits when its input is closed
		box.Wait()
	})
	join := h.Command(u.t.Context(), program, "join", u.createInvite(), "--state", dir, "--house", "Oak Street", "--box", "oak", "--keeper", "ben")
	waitUntil(u.t, u.machine, "the box at Oak Street runs", func() bool {
		_, err := os.Stat(filepath.Join(dir, "redhen.sock"))
		return err == nil
	})
	join.Stdin, join.Stderr = strings.NewReader("an oak and a robin\n"), u.t.Output()
	if err := join.Start(); err != nil {
		u.t.Fatal(err)
	}
	u.approveJoin(stepTimeout)
	if err := join.Wait(); err != nil {
		u.t.Fatalf("Oak Street does not join: %v", err)
	}
	u.waitForStatus("safe in two houses", stepTimeout, safeInHouses(2))
}

// writeGiftToStick uses the web page to prepare a gift (a box that is preconfigured for a friend),
// and has the user's box write the gift's system onto the USB stick that is plugged in. It returns
// the printed code that the friend enters to become the new box's keeper.
func (u *testUser) writeGiftToStick(house, to string) (code string) {
	u.t.Helper()
	page := u.submitForm("/invite/gift", url.Values{"invitee": {to}, "house": {house}, "waived": {"yes"}, "password": {u.password}})
	at := regexp.MustCompile(`/invite/gift/[^/"]+/`).FindString(page)
	onto := regexp.MustCompile(`<option value="(/dev/[^"]+)"`).FindStringSubmatch(page)
	if at == "" || onto == nil {
		u.t.Fatalf("no stick is offered: %.2000s", visibleText(page))
	}
	code = parseGiftCode(u.openPage(at + "card"))
	u.submitForm(at+"bake", url.Values{"onto": {onto[1]}, "gone": {"yes"}, "password": {u.password}})
	begin := time.Now()
	for page = ""; !strings.Contains(page, "is ready for"); time.Sleep(2 * time.Second) {
		if page = visibleText(u.openPage(strings.TrimSuffix(at, "/"))); time.Since(begin) > 2*stepTimeout {
			u.t.Fatalf("the stick is not written: %.2000s", page)
		}
	}
	u.t.Logf("the stick was written in %.0f s", time.Since(begin).Seconds())
	return code
}

// claimGiftInBrowser opens redhen.local in a real browser and enters code, which makes the user the
// keeper of a box that was received as a gift. It then uploads a first photo, which it returns.
func (u *testUser) claimGiftInBrowser(code string) (photo []byte) {
	u.t.Helper()
	home, err := url.Parse(u.machine.URL())
	if err != nil {
		u.t.Fatal(err)
	}
	var b bytes.Buffer
	if err := jpeg.Encode(&b, draw.NewGray(draw.Rect(0, 0, 640, 480)), nil); err != nil {
		u.t.Fatal(err)
	}
	file := filepath.Join(u.t.TempDir(), "hens.jpg")
	if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
		u.t.Fatal(err)
	}
	const goIn, files = `main a.button[href*="/arrive/"]`, `nav a[href="/files"]`
	const fileInput = `form.upload[action^="/files"] input[type=file]` // the first page has an upload form, too
	// The browser drops a click that comes before it has painted the page, and a file that is chosen
	// before the page's scripts have run is not uploaded by itself.
	waitUntilPainted := chromedp.Evaluate[chromedp.Void](`new Promise((done) => {
		const check = () => requestAnimationFrame(document.readyState == "complete" ? () => setTimeout(done) : check);
		check();
	})`, chromedp.EvalAwaitPromise)
	// mDNS multicast does not leave QEMU's network, so the browser is told how to resolve .local
	// names. The tests in cmd/redhen/e2e/homenet check that the box answers mDNS queries for its
	// names.
	ctx := startBrowser(u.t, chromedp.Flag("host-resolver-rules", "MAP *.local "+home.Host))
	if err := chromedp.Do(ctx); err != nil {
		u.t.Fatal(err)
	}
	for _, step := range []struct {
		what string
		do   []chromedp.Action[chromedp.Void]
	}{
		{"opens redhen.local", []chromedp.Action[chromedp.Void]{chromedp.Navigate("http://redhen.local/"), chromedp.WaitVisible("main [name=code]")}},
		{"takes the box over", []chromedp.Action[chromedp.Void]{
			chromedp.SendKeys("main [name=code]", code), chromedp.SendKeys("main [name=password]", u.password),
			chromedp.Click("main form .act button"), chromedp.WaitVisible(goIn),
		}},
		{"goes in", []chromedp.Action[chromedp.Void]{chromedp.Click(goIn), chromedp.WaitVisible(files), waitUntilPainted}},
		{"uploads a photo", []chromedp.Action[chromedp.Void]{
			chromedp.Click(files), chromedp.WaitReady(fileInput), waitUntilPainted,
			chromedp.SetUploadFiles(fileInput, []string{file}, chromedp.NodeReady),
		}},
	} {
		stepCtx, cancel := context.WithTimeout(ctx, 2*time.Minute) // the browser outlives this context, to report what it shows
		defer cancel()
		if err := chromedp.Do(stepCtx, step.do...); err != nil {
			text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("location.href+' '+document.body.innerText"))
			u.t.Fatalf("%s %s: %v\n%.2000s", u.login, step.what, err, text)
		}
	}
	waitUntil(u.t, u.machine, "the photo is there", func() bool {
		_, code := u.sendAPIRequest(http.MethodGet, "/dav/"+u.login+"/hens.jpg", nil)
		return code == http.StatusOK
	})
	return b.Bytes()
}
