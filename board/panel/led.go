package panel

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// LEDState is what the activity light shows.
type LEDState uint8

// The four states of the light, and none.
const (
	LEDDefault      LEDState = iota // as the kernel would have it
	LEDSafe                         // steady: everything is safe
	LEDBusy                         // slow blinking: something is under way, wait
	LEDActionNeeded                 // fast blinking: somebody has to do something
	LEDError                        // short flashes: something is wrong
)

// blinkTimes returns the times of a light that blinks, in milliseconds; zeros for one that does not.
func (l LEDState) blinkTimes() (on, off int) {
	switch l {
	case LEDBusy:
		return 1000, 1000
	case LEDActionNeeded:
		return 200, 200
	case LEDError:
		return 60, 940
	}
	return 0, 0
}

// WritableFS is a folder of small files of the kernel.
type WritableFS interface {
	fs.FS
	// Write writes into a file that is there.
	Write(name, content string) error
}

// WritableDir is Files in a folder of the machine.
type WritableDir string

var _ WritableFS = WritableDir("")

// Open implements Files.
func (f WritableDir) Open(name string) (fs.File, error) { return os.DirFS(string(f)).Open(name) }

// Write implements Files.
func (f WritableDir) Write(name, content string) error {
	file, err := os.OpenFile(filepath.Join(string(f), filepath.FromSlash(name)), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(content)
	return errors.Join(err, file.Close())
}

// ActivityLED is the activity light of a board.
type ActivityLED struct {
	files           WritableFS
	name            string
	originalTrigger string // the trigger that it had
}

// FindActivityLED finds the activity light among /sys/class/leds; nil when there is none.
func FindActivityLED(leds WritableFS) *ActivityLED {
	entries, err := fs.ReadDir(leds, ".")
	if err != nil {
		return nil
	}
	for _, want := range []string{"ACT", "led0", "act", "green:activity", "green:status"} {
		i := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return e.Name() == want })
		if i >= 0 {
			return &ActivityLED{leds, want, currentTrigger(leds, want)}
		}
	}
	return nil
}

// currentTrigger is the one in brackets of the list that the kernel shows.
func currentTrigger(leds WritableFS, name string) string {
	b, err := fs.ReadFile(leds, name+"/trigger")
	if err != nil {
		return "none"
	}
	_, rest, _ := strings.Cut(string(b), "[")
	t, _, ok := strings.Cut(rest, "]")
	if !ok {
		return "none"
	}
	return t
}

// Show has the light show a state.
func (l *ActivityLED) Show(state LEDState) error {
	steps := [][2]string{{"trigger", "none"}, {"brightness", l.maxBrightness()}}
	if state == LEDDefault {
		steps = [][2]string{{"trigger", l.originalTrigger}}
	}
	if on, off := state.blinkTimes(); on > 0 {
		steps = [][2]string{{"trigger", "timer"}, {"delay_on", strconv.Itoa(on)}, {"delay_off", strconv.Itoa(off)}}
	}
	for _, s := range steps {
		if err := l.files.Write(l.name+"/"+s[0], s[1]); err != nil {
			return fmt.Errorf("light %s: %w", l.name, err)
		}
	}
	return nil
}

func (l *ActivityLED) maxBrightness() string {
	b, err := fs.ReadFile(l.files, l.name+"/max_brightness")
	if err != nil {
		return "1"
	}
	return strings.TrimSpace(string(b))
}
