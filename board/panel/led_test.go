package panel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// fakeLEDDir is an in-memory /sys/class/leds that records all writes.
type fakeLEDDir struct {
	fstest.MapFS
	writes      []string
	failingFile string
}

func (l *fakeLEDDir) Write(name, content string) error {
	if name == l.failingFile {
		return os.ErrPermission
	}
	l.writes = append(l.writes, name+"="+content)
	return nil
}

// newPiLEDs returns the LEDs of a Raspberry Pi whose activity LED has the given name.
func newPiLEDs(name string) *fakeLEDDir {
	return &fakeLEDDir{MapFS: fstest.MapFS{
		name + "/trigger":        {Data: []byte("none kbd-scrolllock timer heartbeat [mmc0] default-on\n")},
		name + "/max_brightness": {Data: []byte("255\n")},
		"PWR/trigger":            {Data: []byte("none [default-on]\n")},
	}}
}

func TestActivityLED_ShowsEachState(t *testing.T) {
	seen := map[string]bool{}
	for state, want := range map[LEDState]string{
		LEDAllSafe:      "ACT/trigger=none ACT/brightness=255",
		LEDBusy:         "ACT/trigger=timer ACT/delay_on=1000 ACT/delay_off=1000",
		LEDActionNeeded: "ACT/trigger=timer ACT/delay_on=200 ACT/delay_off=200",
		LEDError:        "ACT/trigger=timer ACT/delay_on=60 ACT/delay_off=940",
		LEDDefault:      "ACT/trigger=mmc0",
	} {
		l := newPiLEDs("ACT")
		led := FindActivityLED(l)
		if led == nil {
			t.Fatal("no light found")
		}
		if err := led.Show(state); err != nil {
			t.Error(err)
		}
		got := strings.Join(l.writes, " ")
		if got != want || seen[got] {
			t.Errorf("state %d: %s, want %s", state, got, want)
		}
		seen[got] = true
	}
}

func TestFindActivityLED(t *testing.T) {
	for name, want := range map[string]bool{"ACT": true, "led0": true, "green:status": true, "input3::capslock": false} {
		if got := FindActivityLED(newPiLEDs(name)) != nil; got != want {
			t.Errorf("%s: found %v", name, got)
		}
	}
	if FindActivityLED(&fakeLEDDir{MapFS: fstest.MapFS{}}) != nil || FindActivityLED(WritableDir(filepath.Join(t.TempDir(), "missing"))) != nil {
		t.Error("a light where there is none")
	}
	l := &fakeLEDDir{MapFS: fstest.MapFS{"led0/brightness": {Data: []byte("0\n")}}} // a kernel that exposes few attributes
	if err := FindActivityLED(l).Show(LEDAllSafe); err != nil || fmt.Sprint(l.writes) != "[led0/trigger=none led0/brightness=1]" {
		t.Errorf("wrote %v, %v", l.writes, err)
	}
	l.failingFile = "led0/delay_on"
	if err := FindActivityLED(l).Show(LEDBusy); err == nil {
		t.Error("a write that fails is not told")
	}
}

func TestWritableDir_WritesOnlyExistingFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "ACT"), 0o755); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "ACT", "trigger")
	if err := os.WriteFile(path, []byte("[mmc0]"), 0o644); err != nil {
		t.Fatal(err)
	}
	f := WritableDir(dir)
	if err := f.Write("ACT/trigger", "none"); err != nil {
		t.Error(err)
	}
	if b, err := os.ReadFile(path); err != nil || !strings.HasPrefix(string(b), "none") {
		t.Errorf("holds %q, %v", b, err)
	}
	if err := f.Write("ACT/missing", "1"); err == nil {
		t.Error("a file was made")
	}
}
