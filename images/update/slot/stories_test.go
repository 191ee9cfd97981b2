package slot

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"redhen/images/layout"
)

// firmware is the model of a board's.
type firmware interface {
	// start does what the board does when it is switched on, or restarted with a command; false:
	// it finds nothing to start. With cut it may lose its power on the way.
	start(command string, cut *rand.Rand) (started, bool)
}

// started is a kernel that a firmware started.
type started struct {
	kernel, line string
	watched      bool // the board restarts if it hangs
}

// powerCut is what ends all that a box does.
type powerCut struct{}

// release is what a slot holds; its kernel says so.
type release struct {
	Kind   string
	Number int
	First  bool // its program is that of the first images
}

// The kinds of releases.
const (
	good    = "good"
	ill     = "ill"     // it runs, and is never healthy
	crashes = "crashes" // before it does anything; the kernel restarts the box
	hangs   = "hangs"   // before it does anything
	half    = "half"    // it is not written to its end
)

// story is the life of one box.
type story struct {
	card     *card
	rng      *rand.Rand
	board    layout.Board
	firmware firmware
	loader   func(*story, layout.Slot, release) Loader
	hasty    bool // a mistake: a slot is tried before it is filled

	command string // of the last restart
	works   release
	trying  int // number of the release that may start beside it
	last    int
	slot    layout.Slot
}

func (s *story) reboot(command string) error {
	s.command = command
	return nil
}

// powered does something for as long as there is power.
func (s *story) powered(do func() error) (cut bool, err error) {
	defer func() {
		s.card.changes = -1
		if p := recover(); p == any(powerCut{}) {
			cut, s.command = true, ""
		} else if p != nil {
			panic(p)
		}
	}()
	return false, do()
}

// write fills a slot.
func (s *story) write(to layout.Slot, r release) {
	for name := range s.card.held {
		if path.Dir(name) == to.Dir() {
			s.card.remove(name)
		}
	}
	for _, kind := range []string{half, r.Kind} {
		s.card.replace(path.Join(to.Dir(), layout.KernelName), fmt.Appendf(nil, "%s %d %t", kind, r.Number, r.First))
	}
	s.card.replace(path.Join(to.Dir(), tree), nil)
}

// install has the release that runs install another one.
func (s *story) install(kind string, cuts bool) error {
	s.last++
	r, l, other := release{Kind: kind, Number: s.last}, s.loader(s, s.slot, s.works), s.slot.Other()
	if l.CanTry() != nil {
		return nil
	}
	s.trying = r.Number
	if cuts {
		s.card.changes = s.rng.IntN(12)
	}
	fill := func() error { s.write(other, r); return nil }
	try := func() error { return l.Try("1.0", layout.Cmdline(s.board, other, "tty1")) }
	if s.hasty {
		fill, try = try, fill
	}
	if _, err := s.powered(func() error { return errors.Join(l.Clear(), fill(), try(), l.Restart()) }); err != nil {
		return err
	}
	if err := s.on(cuts); err != nil {
		return err
	}
	if kind == good && !cuts && s.works.Number != r.Number {
		return fmt.Errorf("release %d does well, and did not start", r.Number)
	}
	return nil
}

// on switches the box on, until a release serves.
func (s *story) on(cuts bool) error {
	for range 40 {
		var k started
		var found bool
		var cut *rand.Rand
		if cuts && s.rng.IntN(8) == 0 {
			cut = s.rng
		}
		off, _ := s.powered(func() error { k, found = s.firmware.start(s.command, cut); return nil })
		if off {
			continue
		}
		s.command = ""
		if !found {
			return errors.New("the board finds nothing to start")
		}
		if serves, err := s.run(k, cuts); serves || err != nil {
			return err
		}
	}
	return errors.New("the box restarts for ever")
}

// run is what a release does once its kernel was started.
func (s *story) run(k started, cuts bool) (serves bool, err error) {
	var r release
	fmt.Sscan(string(s.card.held[k.kernel]), &r.Kind, &r.Number, &r.First)
	slot, _ := layout.SlotOf(k.line)
	switch {
	case path.Dir(k.kernel) != slot.Dir():
		return false, fmt.Errorf("%s was started with %q", k.kernel, k.line)
	case r.Number != s.works.Number && r.Number != s.trying:
		return false, fmt.Errorf("release %d was started though nobody asks for it", r.Number)
	case r.Kind == half:
		return false, errors.New("half a release was started")
	case r.Kind == hangs && !k.watched && s.board == layout.ARM64 && !s.works.First:
		return false, errors.New("the box hangs until somebody pulls its plug")
	case r.Kind == hangs || r.Kind == crashes:
		return false, nil
	}
	l := s.loader(s, slot, r)
	trial, err := l.OnTrial()
	if err != nil || trial && cuts && s.rng.IntN(4) == 0 {
		return false, err // a cut before it is healthy
	}
	if cuts {
		s.card.changes = s.rng.IntN(8)
	}
	if r.Kind == ill {
		if !trial {
			return false, fmt.Errorf("release %d does not do well, and was taken for good", r.Number)
		}
		_, err := s.powered(l.Restart)
		return false, err
	}
	cut, err := s.powered(map[bool]func() error{true: l.Confirm, false: l.Returned}[trial])
	if cut || err != nil {
		return false, err
	}
	s.works, s.slot, s.trying = r, slot, 0
	return true, nil
}

// tell lives through some years.
func (s *story) tell() error {
	if err := s.on(false); err != nil {
		return err
	}
	for range 8 {
		kind, cuts := []string{good, good, ill, crashes, hangs}[s.rng.IntN(5)], s.rng.IntN(2) == 0
		before, err := s.works, error(nil)
		switch s.rng.IntN(6) {
		case 0:
			err = s.on(false) // after a cut
		case 1:
			if !s.works.First {
				err = errors.Join(s.loader(s, s.slot, s.works).Restart(), s.on(false)) // for a data disk
			}
		default:
			if err = s.install(kind, cuts); s.works.Number > before.Number {
				before = s.works
			}
		}
		if err == nil && s.works != before {
			err = fmt.Errorf("release %d came after %d", s.works.Number, before.Number)
		}
		if err != nil {
			return err
		}
	}
	return s.install(good, false)
}

// newStory begins with a new card, or one of the first images.
func newStory(seed uint64, board layout.Board, first bool) *story {
	rng := rand.New(rand.NewPCG(seed, 16))
	s := &story{card: &card{map[string][]byte{}, rng, -1}, rng: rng, board: board, loader: loaderOf, slot: layout.A}
	s.works = release{Kind: good, First: first}
	s.write(layout.A, s.works)
	line := layout.Cmdline(board, layout.A, "tty1")
	name, entry := Entry(layout.A, "0.1", 1, line)
	config := string(PiConfig(layout.A))
	if first {
		old, content := firstEntry(line)
		name, entry, config = old, []byte(content), without(config, watched...)
	}
	for name, content := range map[string]string{
		path.Join(layout.EntriesDir, name): string(entry), "loader/loader.conf": "timeout 0\neditor no\nauto-entries no\n",
		layout.ConfigTxt: config, path.Join(layout.A.Dir(), layout.CmdlineTxt): line + "\n",
	} {
		s.card.held[name] = []byte(content)
	}
	s.firmware = &piFirmware{card: s.card}
	if board == layout.AMD64 {
		s.firmware = &sdBoot{card: s.card, later: seed%4 == 0}
	}
	return s
}

// loaderOf is the code that a release brings.
func loaderOf(s *story, at layout.Slot, r release) Loader {
	if s.board == layout.AMD64 {
		u := &UEFI{s.card, at, s.reboot}
		if r.First {
			return firstUEFI{u}
		}
		return u
	}
	p := &Pi{s.card, at, s.reboot, s.firmware.(*piFirmware).deviceTree()}
	if r.First {
		return firstPi{p}
	}
	return p
}

// Rule: whatever releases a box gets, and whenever its power is cut, it comes back to one that
// works, by itself, and the next good one starts.
func TestStories(t *testing.T) {
	for _, board := range layout.Boards() {
		t.Run(string(board), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(1000) {
				if err := newStory(seed, board, seed%3 == 0).tell(); err != nil {
					t.Fatalf("story %d: %v", seed, err)
				}
			}
		})
	}
}

// A box of the first images that took another of them as its first update runs from slot b, and
// its entry there begins before each of slot a. Once a person has chosen the new release, by the
// menu that the space bar opens, it comes along, too.
func TestABoxThatWasStuckComesAlong(t *testing.T) {
	for seed := range uint64(50) {
		s := newStory(4*seed+1, layout.AMD64, true)
		first := s.loader
		s.loader = func(s *story, at layout.Slot, r release) Loader { return first(s, at, release{First: r.Number < 2}) }
		if err := errors.Join(s.on(false), s.install(good, false)); err != nil {
			t.Fatal(err)
		}
		if err := s.install(good, false); err == nil {
			t.Fatal("it came by itself: this test is not needed")
		}
		s.trying = s.last
		s.firmware.(*sdBoot).oneShot = "redhen-a*"
		if err := errors.Join(s.on(false), s.on(false)); err != nil || s.works.Number != 2 {
			t.Fatalf("story %d: release %d runs, %v", seed, s.works.Number, err)
		}
		if err := s.tell(); err != nil {
			t.Fatalf("story %d: %v", seed, err)
		}
	}
}

// The stories find each mistake that images once had, and some that are easily made.
func TestStoriesFindMistakes(t *testing.T) {
	pi := func(wrap func(*Pi) Loader) func(*story) {
		return func(s *story) {
			s.loader = func(s *story, at layout.Slot, r release) Loader { return wrap(loaderOf(s, at, r).(*Pi)) }
		}
	}
	for _, c := range []struct {
		name, want string
		board      layout.Board
		mistake    func(*story)
	}{
		{"no generation in the names of entries", "does well, and did not start", layout.AMD64, func(s *story) {
			s.loader = func(s *story, at layout.Slot, r release) Loader { return firstUEFI{loaderOf(s, at, r).(*UEFI)} }
		}},
		{"a slot on trial asks for itself", "restarts for ever", layout.ARM64, pi(func(p *Pi) Loader { return firstPi{p} })},
		{"tryboot.txt stays", "nobody asks for it", layout.ARM64, pi(func(p *Pi) Loader { return forgetful{p} })},
		{"no watchdog", "pulls its plug", layout.ARM64, pi(func(p *Pi) Loader { return unwatchedPi{p} })},
		{"old firmware is not asked", "does well, and did not start", layout.ARM64, func(s *story) {
			s.firmware.(*piFirmware).old = true
			s.loader = func(s *story, at layout.Slot, r release) Loader {
				p := loaderOf(s, at, r).(*Pi)
				p.tree = nil
				return p
			}
		}},
		{"config.txt is written in place", "finds nothing", layout.ARM64, pi(func(p *Pi) Loader { return inPlace{p} })},
		{"tried before it is filled", "half a release", layout.AMD64, func(s *story) { s.hasty = true }},
	} {
		found := ""
		for seed := uint64(1); seed < 300 && !strings.Contains(found, c.want); seed++ {
			s := newStory(seed, c.board, false)
			c.mistake(s)
			if err := s.tell(); err != nil {
				found = err.Error()
			}
		}
		if !strings.Contains(found, c.want) {
			t.Errorf("%s: found %q, want %q", c.name, found, c.want)
		}
	}
}

// forgetful leaves tryboot.txt where it is.
type forgetful struct{ *Pi }

func (forgetful) Returned() error { return nil }

// inPlace writes over the file that the firmware needs.
type inPlace struct{ *Pi }

func (p inPlace) Confirm() error {
	b, err := p.config(p.running)
	return errors.Join(err, p.create(layout.ConfigTxt, b), p.remove(layout.TrybootTxt))
}

// deviceTree is what the firmware tells the kernel.
func (p *piFirmware) deviceTree() fstest.MapFS {
	built := []byte{0x60, 0x8a, 0xda, 0x6d} // 2021-04-29
	if p.old {
		built = []byte{0x5f, 0x50, 0xf8, 0x50} // 2020-09-03
	}
	return fstest.MapFS{"compatible": {Data: []byte("raspberrypi,4-model-b\x00brcm,bcm2711\x00")}, "chosen/bootloader/build-timestamp": {Data: built}}
}

// Rule: the model orders entries as systemd-boot 250.5 did in a virtual machine, where the menu
// showed these names, the one that starts at its end.
func TestModelOrdersAsTheRealOne(t *testing.T) {
	want := []string{
		"redhen-4-b+0-3", "redhen-9-a+0-3", "redhen-a", "redhen-a+3", "redhen-b", "redhen-1-a",
		"redhen-2-b", "redhen-2-b+3", "redhen-3-a+2-1", "redhen-10-b", "redhen-10-b+1-2",
	}
	held := map[string][]byte{
		"redhen/k": nil, layout.EntriesDir + "/redhen-99-a.conf": []byte("title half\noptions x\n"), layout.EntriesDir + "/.redhen-99-b.conf": []byte("linux /redhen/k\n"),
	}
	for _, name := range want {
		held[layout.EntriesDir+"/"+name+".conf"] = []byte("sort-key redhen\nversion 1\noptions x\nlinux /redhen/k\n")
	}
	got := []string{}
	for _, i := range (&sdBoot{card: &card{held: held}}).items() {
		got = append(got, strings.TrimSuffix(i.id, ".conf"))
	}
	slices.Reverse(got)
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
