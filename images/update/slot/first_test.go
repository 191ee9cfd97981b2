package slot

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"redhen/images/layout"
)

// firstUEFI does what the boxes of the first images do: their entries bear no generation in
// their names. They take this release as an update, and so are part of the stories.
type firstUEFI struct{ *UEFI }

var firstName = regexp.MustCompile(`^redhen-[ab](\+\d(-\d)?)?\.conf$`)

// seen are the entries that they know.
func (u firstUEFI) seen() (all entries) {
	list, err := u.entries()
	for _, e := range list {
		if firstName.MatchString(e.stem + e.count + e.end) {
			all = append(all, e)
		}
	}
	if err != nil {
		panic(err)
	}
	return all
}

func (u firstUEFI) own() (own entry) {
	for _, e := range u.seen() {
		if e.slot == u.running {
			return e
		}
	}
	return own
}

func (u firstUEFI) OnTrial() (bool, error) { return u.own().count != "", nil }

func (u firstUEFI) Clear() error {
	for _, e := range u.seen() {
		if e.slot != u.running {
			u.remove(e.path())
		}
	}
	return nil
}

func (u firstUEFI) Try(release, line string) error {
	u.Clear()
	e := newEntry(u.running.Other(), release, u.seen().last()+1, line)
	e.stem, e.count = "redhen-"+string(e.slot), "+3"
	return u.create(e.path(), e.content)
}

func (u firstUEFI) Confirm() error { return u.rename("") }

func (u firstUEFI) rename(count string) error {
	e := u.own()
	from := e.path()
	e.count = count
	return errors.Join(u.create(e.path(), e.content), u.remove(from))
}

func (u firstUEFI) Restart() error {
	if u.own().count != "" {
		u.rename("+0-3")
	}
	return u.reboot("")
}

// firstPi is the same of a Raspberry Pi: it asks for tryboot.txt whenever that is there.
type firstPi struct{ *Pi }

func (p firstPi) Returned() error { return nil }
func (p firstPi) CanTry() error   { return nil }

func (p firstPi) Try(release, line string) error {
	return unwatchedPi(p).Try(release, line)
}

func (p firstPi) Restart() error {
	if _, err := fs.Stat(p, layout.TrybootTxt); err != nil {
		return p.reboot("")
	}
	return p.reboot("0 tryboot")
}

// unwatchedPi starts no watchdog.
type unwatchedPi struct{ *Pi }

func (p unwatchedPi) Try(release, line string) error {
	if err := p.Pi.Try(release, line); err != nil {
		return err
	}
	b, err := fs.ReadFile(p, layout.TrybootTxt)
	return errors.Join(err, p.create(layout.TrybootTxt, []byte(without(string(b), watched...))))
}

func without(config string, lines ...string) string {
	for _, line := range lines {
		config = strings.Replace(config, line+"\n", "", 1)
	}
	return config
}

// firstEntry is the entry of a card of the first images.
func firstEntry(line string) (name, content string) {
	return "redhen-a.conf", fmt.Sprintf("title redhen 0.1\nsort-key redhen\nversion 1\nlinux /redhen/a/vmlinuz\noptions %s\n", line)
}
