package boot

import (
	"bytes"
	"context"
	"image"
	"image/png"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/frontend/screen"
	"redhen/appliance/system/wifisetup"
	"redhen/board/boardtest"
	"redhen/board/panel"
	"redhen/board/wifi"
	"redhen/provision/pair/qr"
)

// fakeDisplay is an in-memory screen and status light.
type fakeDisplay struct {
	shownImages chan *image.RGBA
	lightStates chan panel.LEDState
}

func (d *fakeDisplay) Size() (int, int) { return 1280, 720 }

func (d *fakeDisplay) Show(img *image.RGBA) error {
	d.shownImages <- img
	return nil
}

// fakeLight is the status light of a fakeDisplay.
type fakeLight struct{ d *fakeDisplay }

func (l fakeLight) Show(s panel.LEDState) error {
	l.d.lightStates <- s
	return nil
}

// decodeQR decodes the QR code in an image, as a phone does.
func decodeQR(t *testing.T, img *image.RGBA) string {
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

// The screen of an unclaimed box shows how to open its web UI. Once the box is in a circle, the
// screen shows its name.
func TestScreen_ShowsURLThenBoxName(t *testing.T) {
	d := &fakeDisplay{make(chan *image.RGBA, 100), make(chan panel.LEDState, 100)}
	cfg := testConfig(t.TempDir())
	cfg.ScreenAndLight = screen.Panel{Screen: d, Light: fakeLight{d}}
	cfg.MachineFS = pcMachineFS(true)
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	b := &testBox{a, cancel, make(chan error, 1)}
	go func() { b.runResult <- a.Run(ctx) }()
	t.Cleanup(func() { b.stop(t) })
	if got, want := decodeQR(t, <-d.shownImages), "http://"+b.Addr()+"/"; got != want {
		t.Errorf("the screen opens %q, want %q", got, want)
	}
	if got := <-d.lightStates; got != panel.LEDActionNeeded {
		t.Errorf("a fresh box shines as %d", got)
	}
	if screen, _ := a.currentPanel(ctx); screen.ClaimCode.Value != a.claimCode || screen.ClaimCode.Label != "Setup code" || screen.WebUIAddress.Label != "On your phone at home, open" || screen.Title != "redhen" {
		t.Errorf("shows %+v", screen)
	}
	if status, _, text := b.doRequest(t, "GET", "/claim", "", nil); status != 200 || !strings.Contains(text, "Setup code") {
		t.Errorf("with a screen the code is not asked for: %d", status)
	}
	b.createCircle(t)
	screen, light := a.currentPanel(ctx)
	if screen.ClaimCode.Value != "" || screen.Title != "Mill Lane, hen" || !strings.HasPrefix(screen.StatusText, "All files are only stored here.") || light != panel.LEDBusy {
		t.Errorf("shows %+v, light %d", screen, light)
	}
	select {
	case img := <-d.shownImages:
		decodeQR(t, img)
	case <-time.After(testTimeout):
		t.Error("the screen shows the box as it was")
	}
}

// pcMachineFS returns the /sys tree of a PC that has a video output, with or without a connected
// display.
func pcMachineFS(displayConnected bool) fstest.MapFS {
	m := boardtest.NewFS("pc")
	if displayConnected {
		boardtest.SetFile(m, "sys/devices/pci0000:00/0000:00:02.0/drm/card0/card0-HDMI-A-1/status", "connected\n")
	}
	return m
}

// An unclaimed box requires its claim code and its hotspot password only if someone is known to
// have them. A framebuffer alone does not count as a display.
func TestClaim_RequiresCodeOnlyWithDisplay(t *testing.T) {
	for name, c := range map[string]struct {
		machine      fs.FS
		requiresCode bool
	}{
		"PC, nothing plugged in":      {pcMachineFS(false), false},
		"PC with a display":           {pcMachineFS(true), true},
		"Raspberry Pi 3":              {boardtest.NewFS("pi3"), false},
		"PC whose chip has no driver": {boardtest.NewFS("vm"), false},
	} {
		b := startBox(t, t.TempDir(), func(cfg *Config) {
			cfg.ScreenAndLight.Screen, cfg.MachineFS = &fakeDisplay{make(chan *image.RGBA, 100), nil}, c.machine
			cfg.WifiHardware = &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) { return nil, "", os.ErrNotExist }}
		})
		if _, _, text := b.doRequest(t, "GET", "/claim", "", nil); strings.Contains(text, "Setup code") != c.requiresCode {
			t.Errorf("%s: asks for the code: %t", name, !c.requiresCode)
		}
		if locked := b.wifiController.HotspotPassword() != ""; locked != c.requiresCode {
			t.Errorf("%s: its network is locked: %t", name, locked)
		}
	}
}

// The QR code is readable on screens of all sizes.
func TestScreen_QRCodeReadableAtAllSizes(t *testing.T) {
	const link = "http://192.168.178.141:8080/"
	code, err := qr.Encode(link)
	if err != nil {
		t.Fatal(err)
	}
	p, err := panel.NewPainter()
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []image.Point{{320, 240}, {640, 480}, {800, 480}, {1024, 600}, {1920, 1080}, {480, 800}} {
		img, err := p.Draw(panel.ScreenContent{Title: "Mill Lane", StatusText: "Yes. Everything is complete.", WebUIAddress: panel.LabelledValue{Label: "Open", Value: link}, ClaimCode: panel.LabelledValue{Label: "Code", Value: "12345678"}, QR: code}, size.X, size.Y)
		if err != nil {
			t.Fatal(err)
		}
		if got := decodeQR(t, img); got != link {
			t.Errorf("%v: read %q", size, got)
		}
	}
}

// currentPanel returns what the screen and the status light show.
func (a *Appliance) currentPanel(ctx context.Context) (panel.ScreenContent, panel.LEDState) {
	return a.newScreenPresenter(a.screenState, nil).Content(ctx)
}

// A keeper who claims a box in English gets an English screen, even in Germany and after a restart.
func TestScreen_UsesLanguageOfClaim(t *testing.T) {
	dir := t.TempDir()
	inGermany := func(cfg *Config) {
		cfg.WifiHardware = &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) { return nil, "", os.ErrNotExist }}
	}
	b := startBox(t, dir, inGermany)
	b.wifiController.SetCountry("DE")
	if got := b.screenTranslator(t.Context()).Lang(); got != "de" {
		t.Errorf("before the claim, the screen is in %q", got)
	}
	form := url.Values{"circle": {"Hens"}, "house": {"Mill Lane"}, "person": {"Anna"}, "password": {testPassword}, "code": {b.claimCode}}
	req, err := http.NewRequest("POST", "http://"+b.Addr()+"/claim", strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {"http://" + b.Addr()}, "Accept-Language": {"en-GB"}}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if !b.core.Circle.IsClaimed() {
		t.Fatalf("the claim failed with status %d", resp.StatusCode)
	}
	b.stop(t)
	b = startBox(t, dir, inGermany)
	if got := b.screenTranslator(t.Context()).Lang(); got != "en" || b.wifiController.Country() != "DE" {
		t.Errorf("after the claim, the screen is in %q and the country is %q", got, b.wifiController.Country())
	}
}
