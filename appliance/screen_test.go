package appliance

import (
	"bytes"
	"context"
	"image"
	"image/png"
	"io/fs"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/system/firstboot"
	"redhen/board/boardtest"
	"redhen/board/panel"
	"redhen/board/wifi"
	"redhen/provision/qr"
)

// display is a screen and a light in memory.
type display struct {
	shown chan *image.RGBA
	lit   chan panel.Light
}

func (d *display) Size() (int, int) { return 1280, 720 }

func (d *display) Show(img *image.RGBA) error {
	d.shown <- img
	return nil
}

// lamp is the light of a display.
type lamp struct{ d *display }

func (l lamp) Show(s panel.Light) error {
	l.d.lit <- s
	return nil
}

// scan reads the code off a picture, as a phone does.
func scan(t *testing.T, img *image.RGBA) string {
	t.Helper()
	var b bytes.Buffer
	if err := png.Encode(&b, img); err != nil {
		t.Fatal(err)
	}
	text, err := qr.Decode(&b)
	if err != nil {
		t.Fatalf("the code on the screen cannot be read: %v", err)
	}
	return text
}

// A fresh box shows how to open it; once it is in a circle it shows its name.
func TestTheScreenOpensTheBox(t *testing.T) {
	d := &display{make(chan *image.RGBA, 100), make(chan panel.Light, 100)}
	cfg := config(t.TempDir())
	cfg.Panel = Panel{Screen: d, Light: lamp{d}}
	cfg.Machine = seenPC(true)
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(context.Background())
	b := &box{a, end, make(chan error, 1)}
	go func() { b.ended <- a.Run(ctx) }()
	t.Cleanup(func() { b.stop(t) })
	if got, want := scan(t, <-d.shown), "http://"+b.Addr()+"/"; got != want {
		t.Errorf("the screen opens %q, want %q", got, want)
	}
	if got := <-d.lit; got != panel.Person {
		t.Errorf("a fresh box shines as %d", got)
	}
	if screen, _ := a.panelNow(ctx); screen.Code.Value != a.claimCode || screen.Code.Label != "Code of this box" || screen.Address.Label != "On your phone, at home, open" || screen.Name != "redhen" {
		t.Errorf("shows %+v", screen)
	}
	if status, _, text := b.do(t, "GET", "/claim", "", nil); status != 200 || !strings.Contains(text, "Code of the box") {
		t.Errorf("with a screen the code is not asked for: %d", status)
	}
	b.found(t)
	screen, light := a.panelNow(ctx)
	if screen.Code.Value != "" || screen.Name != "Mill Lane, hen" || !strings.HasPrefix(screen.State, "Everything is here.") || light != panel.Busy {
		t.Errorf("shows %+v, light %d", screen, light)
	}
	select {
	case img := <-d.shown:
		scan(t, img)
	case <-time.After(patience):
		t.Error("the screen shows the box as it was")
	}
}

// seenPC is a PC with a screen, and with a display in its socket or none.
func seenPC(display bool) fstest.MapFS {
	m := boardtest.Tree("pc")
	if display {
		boardtest.Set(m, "sys/devices/pci0000:00/0000:00:02.0/drm/card0/card0-HDMI-A-1/status", "connected\n")
	}
	return m
}

// Rule: a fresh box asks for its code, and for the password of its own network, only where
// somebody is known to have them. A framebuffer is no display.
func TestABoxWhoseScreenNobodySeesIsClaimedWithoutItsCode(t *testing.T) {
	for name, c := range map[string]struct {
		machine fs.FS
		asks    bool
	}{
		"PC, nothing plugged in":      {seenPC(false), false},
		"PC with a display":           {seenPC(true), true},
		"Raspberry Pi 3":              {boardtest.Tree("pi3"), false},
		"PC whose chip has no driver": {boardtest.Tree("vm"), false},
	} {
		b := runBox(t, t.TempDir(), func(cfg *Config) {
			cfg.Panel.Screen, cfg.Machine = &display{make(chan *image.RGBA, 100), nil}, c.machine
			cfg.Wifi = &Wifi{Open: func() (wifi.Radio, string, error) { return nil, "", os.ErrNotExist }}
		})
		if _, _, text := b.do(t, "GET", "/claim", "", nil); strings.Contains(text, "Code of the box") != c.asks {
			t.Errorf("%s: asks for the code: %t", name, !c.asks)
		}
		if locked := b.air.password() != ""; locked != c.asks {
			t.Errorf("%s: its network is locked: %t", name, locked)
		}
	}
}

// The code is read off every size of screen that there is.
func TestTheCodeIsReadOffEveryScreen(t *testing.T) {
	const link = "http://192.168.178.141:8080/"
	code, err := qr.Draw(link)
	if err != nil {
		t.Fatal(err)
	}
	p, err := panel.NewPainter()
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []image.Point{{320, 240}, {640, 480}, {800, 480}, {1024, 600}, {1920, 1080}, {480, 800}} {
		img, err := p.Draw(panel.Screen{Name: "Mill Lane", State: "Yes. Everything is complete.", Address: panel.Labelled{Label: "Open", Value: link}, Code: panel.Labelled{Label: "Code", Value: "12345678"}, QR: code}, size.X, size.Y)
		if err != nil {
			t.Fatal(err)
		}
		if got := scan(t, img); got != link {
			t.Errorf("%v: read %q", size, got)
		}
	}
}

func TestLightAndSentence(t *testing.T) {
	claimed := api.Box{Claimed: true}
	doing := func(d firstboot.Doing) api.Box { return api.Box{Start: api.Start{Doing: d, Sentence: "so it is."}} }
	for _, c := range []struct {
		box   api.Box
		safe  status.Verdict
		light panel.Light
		text  string
	}{
		{api.Box{ClaimCode: "1"}, "", panel.Person, "This box belongs to nobody yet. Open its page to begin."},
		{api.Box{ClaimCode: "1", Start: api.Start{Problems: []string{"redhen.toml: broken"}}}, "", panel.Person, "Something on its card cannot be used: redhen.toml: broken. This box belongs to nobody yet. Open its page to begin."},
		{doing(firstboot.Looking), "", panel.Busy, "so it is."},
		{doing(firstboot.Waiting), "", panel.Person, "so it is."},
		{doing(firstboot.Refused), "", panel.Person, "so it is."},
		{api.Box{Claimed: true, Gift: true}, status.Yes, panel.Person, "This box is a present for you. Open its page, type your code, and choose a password. Your code is on the paper that came with the box."},
		{claimed, status.Yes, panel.Fine, "sentence"},
		{claimed, status.NotYet, panel.Busy, "sentence"},
		{claimed, status.No, panel.Trouble, "sentence"},
	} {
		text, light := panelState(nil, c.box, status.Report{Safe: c.safe, Sentence: "sentence"})
		if light != c.light || text != c.text {
			t.Errorf("%+v: light %d, %q", c.box, light, text)
		}
	}
}

func TestTheAddressThatAPhoneInTheHouseOpens(t *testing.T) {
	for _, c := range []struct{ pages, addrs, want string }{
		{"[::]:80", "127.0.0.1:1 8.8.8.8:1 [2001:db8::1]:1 192.168.1.41:1", "http://192.168.1.41/"},
		{"0.0.0.0:8080", "10.0.0.7:1", "http://10.0.0.7:8080/"},
		{"[::]:80", "[2001:db8::1]:1", "http://[2001:db8::1]/"},
		{"192.168.1.5:80", "10.0.0.7:1", "http://192.168.1.5/"},
		{"[::]:80", "127.0.0.1:1", ""},
		{"", "10.0.0.7:1", ""},
	} {
		var addrs []netip.AddrPort
		for a := range strings.FieldsSeq(c.addrs) {
			addrs = append(addrs, netip.MustParseAddrPort(a))
		}
		if got := pageAddress(c.pages, addrs); got != c.want {
			t.Errorf("%s with %s: %q, want %q", c.pages, c.addrs, got, c.want)
		}
	}
}
