package slot

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"

	"redhen/images/layout"
)

// entry is a file that tells systemd-boot of a slot (https://uapi-group.org/specifications/specs/boot_loader_specification).
type entry struct {
	stem       string // "redhen-4-b": what the count comes after; "redhen-b" on cards of the first images
	count      string // "+2-1": tries left and made; "": it is confirmed
	end        string // ".conf", as the card has it
	slot       layout.Slot
	generation uint64 // of two, the larger one is started
	content    []byte
}

// Entry returns the name and the content of a slot's entry. Of two, that of the larger
// generation is started.
func Entry(s layout.Slot, release string, generation uint64, line string) (name string, content []byte) {
	e := newEntry(s, release, generation, line)
	return path.Base(e.path()), e.content
}

func newEntry(s layout.Slot, release string, generation uint64, line string) entry {
	e := entry{end: ".conf", slot: s}
	e.content = fmt.Appendf(nil, "title redhen %s\nsort-key redhen\nversion 0\noptions %s\n", release, line)
	// Without this line it is no entry. It is the last, so that half a file starts nothing.
	e.content = fmt.Appendf(e.content, "linux /%s/%s\n", s.Dir(), layout.KernelName)
	return e.as(generation)
}

// as is the entry under another generation.
func (e entry) as(generation uint64) entry {
	e.stem, e.generation = fmt.Sprintf("redhen-%d-%s", generation, e.slot), generation
	e.content = versionLine.ReplaceAll(e.content, fmt.Appendf(nil, "version %d", generation))
	return e
}

var versionLine = regexp.MustCompile(`(?m)^version .*$`)

// path is its name on the FAT.
func (e entry) path() string { return path.Join(layout.EntriesDir, e.stem+e.count+e.end) }

// whole reports whether it starts anything.
func (e entry) whole() bool { return bytes.Contains(e.content, []byte("\nlinux ")) }

// confirmed is what the entry becomes when its slot is to start from now on.
func (e entry) confirmed(all entries) entry {
	e.count, e.end = "", ".conf"
	if newest := all.newest(e.slot.Other()); newest.generation >= e.generation {
		return e.as(newest.generation + 1) // a person chose it
	}
	return e.as(e.generation)
}

// entries are those of redhen on a card.
type entries []entry

var entryName = regexp.MustCompile(`(?i)^(redhen-(?:(\d{1,18})-)?([ab]))(\+\d+(?:-\d+)?)?(\.conf)$`)

// readEntries reads those of a FAT.
func readEntries(boot fs.FS) (all entries, err error) {
	list, err := fs.ReadDir(boot, layout.EntriesDir)
	if err != nil {
		return nil, err
	}
	for _, f := range list {
		m := entryName.FindStringSubmatch(f.Name())
		if m == nil {
			continue
		}
		e := entry{stem: m[1], count: m[4], end: m[5], slot: layout.Slot(strings.ToLower(m[3]))}
		e.content, _ = fs.ReadFile(boot, path.Join(layout.EntriesDir, f.Name())) // none: it starts nothing
		e.generation = max(number(m[2]), generationOf(e.content))
		all = append(all, e)
	}
	return all, nil
}

// generationOf reads the first number of an entry's version, and returns 0 without one. systemd-boot
// sorts by that number even if the rest of the line is damaged.
func generationOf(content []byte) uint64 {
	return number(string(digits.Find(versionLine.Find(content))))
}

var digits = regexp.MustCompile(`[0-9]+`)

func number(s string) uint64 {
	if n, err := strconv.ParseUint(s, 10, 60); err == nil {
		return n
	}
	return 0
}

// last is the largest generation.
func (all entries) last() (last uint64) {
	for _, e := range all {
		last = max(last, e.generation)
	}
	return last
}

// newest is the newest whole entry of a slot, a zero one when it has none.
func (all entries) newest(s layout.Slot) (newest entry) {
	for _, e := range all {
		if e.slot == s && e.whole() && (newest.content == nil || e.generation > newest.generation) {
			newest = e
		}
	}
	return newest
}

// trial reports whether a slot has entries, and each is counted.
func (all entries) trial(s layout.Slot) (trial bool) {
	for _, e := range all {
		if e.slot == s && e.whole() {
			if e.count == "" {
				return false
			}
			trial = true
		}
	}
	return trial
}

// LineOf returns the kernel's command line of a slot, by the entries of a FAT. On a Raspberry
// Pi, which needs none, there are only those of its first image: they speak for both slots.
func LineOf(boot fs.FS, s layout.Slot) (string, error) {
	all, err := readEntries(boot)
	if err != nil {
		return "", fmt.Errorf("command line of slot %s: %w", s, err)
	}
	e := all.newest(s)
	if e.content == nil {
		e = all.newest(s.Other())
	}
	for l := range strings.Lines(string(e.content)) {
		if line, ok := strings.CutPrefix(strings.TrimSpace(l), "options "); ok {
			return layout.Relined(line, s), nil
		}
	}
	return "", fmt.Errorf("command line of slot %s: no entry has one", s)
}
