//go:build e2e && night

package hosted

import (
	"context"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/build"
	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/images/vmtest"
	"redhen/provision/testtier"
)

const promotionDelay = 2 * time.Second

// flashImage returns the path of a board's image. It differs from that of "make image" only in that
// a new box votes after two seconds, and trusts the test's certificate authority.
func flashImage(t *testing.T, board layout.Board) string {
	path := filepath.Join(os.Getenv(imageDirEnv), string(board)+".img")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	dir := t.TempDir()
	c := build.Config{Board: board, ModuleDir: "../../../..", OutputDir: dir, ExtraKernelArgs: layout.VoterPromotionDelayKernelArg(promotionDelay)}
	must(t, build.CreateRootTree(t.Context(), c, dir+"/tree"))
	bundle := dir + "/tree/etc/ssl/ca-bundle.pem"
	must(t, errors.Join(os.Remove(bundle), os.WriteFile(bundle, []byte(encodeCert(caServerCert(t).Certificate[0])), 0o444)))
	must(t, build.PackRootFS(t.Context(), c, dir+"/tree", dir+"/root"))
	must(t, build.WriteImage(t.Context(), c, dir+"/root", path))
	return path
}

// connectVirtualMachine gives the house the TAP device "box", and a DHCP server.
func (h *house) connectVirtualMachine() {
	t := h.t
	h.runHere("ip -n @ link add switch up type bridge forward_delay 0", "ip -n @ tuntap add box mode tap",
		"ip -n @ link set eth0 master switch", "ip -n @ link set box master switch up")
	dhcp := exec.CommandContext(t.Context(), testtier.RequireTool(t, "dnsmasq"), "--no-daemon", "--conf-file=/dev/null", "--except-interface=lo", "--bind-interfaces",
		"--interface="+h.keeper, "--dhcp-range="+h.ip()+","+h.ip()+",12h", "--dhcp-authoritative", "--leasefile-ro")
	must(t, dhcp.Start())
	t.Cleanup(func() { dhcp.Wait() }) // the end of the test's context has killed it
}

// flashBox writes a card, and boots an emulated box with 1 GB of memory from it.
func (h *house) flashBox(board layout.Board, image string) {
	t, dir := h.t, h.t.TempDir()
	h.connectVirtualMachine()
	must(t, vmtest.WriteCardImage(image, dir+"/card", 4<<30))
	f, err := os.OpenFile(dir+"/card", os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	fat, err := card.OpenFAT(f)
	must(t, err)
	must(t, fat.WriteFile(layout.SettingsFile, []byte("ipfs = \"off\"\nmainline = \"off\"\n")))
	m, err := vmtest.Start(context.WithoutCancel(t.Context()), vmtest.Config{
		Board: board, DiskImagePath: f.Name(), Dir: dir, TAP: &vmtest.TAPDevice{Namespace: h.keeper, Name: "box"},
		DirectBoot: board == layout.AMD64, ExtraKernelParams: layout.VoterPromotionDelayKernelArg(promotionDelay),
	})
	must(t, err)
	h.cutPower = m.CutPower
	t.Cleanup(func() {
		if t.Failed() {
			h.phone.Client.Timeout = 20 * time.Second
			log, err := h.phone.Client.Get("http://" + h.ip() + "/box/log.txt")
			if t.Logf("the console at %s:\n%s", h.name, m.ConsoleTail(15)); err == nil {
				t.Logf("its log:\n%s", boxproc.LastLines(pagetest.Read(t, log, nil).Body, 40))
			}
		}
		m.CutPower()
	})
}

// withFlashedBoxes calls test with a circle that has a house for each board.
func withFlashedBoxes(t *testing.T, boards []layout.Board, test func([]*house)) {
	if os.Getenv(imageDirEnv) == "" {
		t.Setenv(imageDirEnv, t.TempDir())
	}
	for _, board := range boards {
		flashImage(t, board) // before the test loses the internet, because the build may download packages
	}
	withInternet(t, func(n *internet) {
		n.timeout = 20 * time.Minute // the boxes are emulated
		houses := n.addHouses(len(boards))
		for i, h := range slices.Backward(houses) { // a PC that starts on a busy host gets a slow clock
			h.flashBox(boards[i], flashImage(t, boards[i]))
		}
		formCircle(houses)
		test(houses)
	})
}

// withFlashedCircle calls test with the notes on a Raspberry Pi at Anna's and on PCs at her friends'.
func withFlashedCircle(t *testing.T, count int, test func(*app)) {
	withFlashedBoxes(t, []layout.Board{layout.ARM64, layout.AMD64, layout.AMD64}[:count], func(houses []*house) {
		a := installNotes(houses, "arm64", "amd64")
		a.allowEverywhere()
		test(a)
	})
}

// notesSession is a browser that is logged in to the notes.
type notesSession struct {
	browser
	url string
}

func (a *app) logInToNotes(user string) notesSession {
	b, p := a.logInWithCircle(user, "/login")
	p.WantText("Hello " + user)
	return notesSession{b, a.origin() + "/notes"}
}

func (s notesSession) write(text string) error {
	return s.tryForm(s.url, "text="+url.QueryEscape(text))
}
func (s notesSession) read() (string, error) { return s.try("GET", s.url, "") }

func TestFlashed_ProgramOutlivesItsInstaller(t *testing.T) {
	withFlashedCircle(t, 3, func(a *app) {
		a.manager.phone.PostForm(a.path(), "do", "save", "redirects", a.origin()+"/callback").WantText("@services.saved")
		checkFire(a, a.logInToNotes("anna"), a.logInToNotes)
	})
}

func TestFlashed_EncryptedProgramMovesBetweenProcessors(t *testing.T) {
	withFlashedCircle(t, 2, func(a *app) {
		a.manager.encrypt()
		holder, want := a.awaitHolder(a.houses, "running"), ""
		for range 2 {
			arch, err := holder.phone.try("GET", "/~notes/", "")
			if wantArch := map[string]string{"anna": "arm64", "ben": "amd64"}[holder.keeper]; arch != wantArch {
				a.t.Fatalf("%s runs the program for %q, %v", holder.name, arch, err)
			}
			must(a.t, holder.writeNote(arch))
			want += "guest: " + arch + "\n"
			if holder = a.move(holder); holder.readNotes() != want {
				a.t.Errorf("%s serves %q, want %q", holder.name, holder.readNotes(), want)
			}
		}
	})
}
