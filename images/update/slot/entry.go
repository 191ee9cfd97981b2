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

// bootEntry is a file that tells systemd-boot of a slot (https://uapi-group.org/specifications/specs/boot_loader_specification).
type bootEntry struct {
	stem        string // "redhen-4-b": what the count comes after; "redhen-b" on cards of the first images
	bootCounter string // "+2-1": tries left and made; "": it is confirmed
	extension   string // ".conf", as the card has it
	slot        layout.Slot
	generation  uint64 // of two, the larger one is started
	content     []byte
}

// EncodeBootEntry returns the name and the content of a slot's entry. Of two, that of the larger
// generation is started.
func EncodeBootEntry(s layout.Slot, release string, generation uint64, cmdline string) (name string, content []byte) {
	e := newBootEntry(s, release, generation, cmdline)
	return path.Base(e.path()), e.content
}

func newBootEntry(s layout.Slot, release string, generation uint64, cmdline string) bootEntry {
	e := bootEntry{extension: ".conf", slot: s}
	e.content = fmt.Appendf(nil, "title redhen %s\nsort-key redhen\nversion 0\noptions %s\n", release, cmdline)
	// Without this line it is no entry. It is the last, so that half a file starts nothing.
	e.content = fmt.Appendf(e.content, "linux /%s/%s\n", s.KernelDir(), layout.KernelFile)
	return e.withGeneration(generation)
}

// withGeneration is the entry under another generation.
func (e bootEntry) withGeneration(generation uint64) bootEntry {
	e.stem, e.generation = fmt.Sprintf("redhen-%d-%s", generation, e.slot), generation
	e.content = versionLineRegexp.ReplaceAll(e.content, fmt.Appendf(nil, "version %d", generation))
	return e
}

var versionLineRegexp = regexp.MustCompile(`(?m)^version .*$`)

// path is its name on the FAT.
func (e bootEntry) path() string {
	return path.Join(layout.BootEntriesDir, e.stem+e.bootCounter+e.extension)
}

// isBootable reports whether it starts anything.
func (e bootEntry) isBootable() bool { return bytes.Contains(e.content, []byte("\nlinux ")) }

// asConfirmed is what the entry becomes when its slot is to start from now on.
func (e bootEntry) asConfirmed(all bootEntries) bootEntry {
	e.bootCounter, e.extension = "", ".conf"
	if newest := all.newestFor(e.slot.Other()); newest.generation >= e.generation {
		return e.withGeneration(newest.generation + 1) // a person chose it
	}
	return e.withGeneration(e.generation)
}

// bootEntries are those of redhen on a card.
type bootEntries []bootEntry

var entryNameRegexp = regexp.MustCompile(`(?i)^(redhen-(?:(\d{1,18})-)?([ab]))(\+\d+(?:-\d+)?)?(\.conf)$`)

// readBootEntries reads those of a FAT.
func readBootEntries(boot fs.FS) (all bootEntries, err error) {
	list, err := fs.ReadDir(boot, layout.BootEntriesDir)
	if err != nil {
		return nil, err
	}
	for _, f := range list {
		m := entryNameRegexp.FindStringSubmatch(f.Name())
		if m == nil {
			continue
		}
		e := bootEntry{stem: m[1], bootCounter: m[4], extension: m[5], slot: layout.Slot(strings.ToLower(m[3]))}
		e.content, _ = fs.ReadFile(boot, path.Join(layout.BootEntriesDir, f.Name())) // none: it starts nothing
		e.generation = max(parseUintOrZero(m[2]), parseGeneration(e.content))
		all = append(all, e)
	}
	return all, nil
}

// parseGeneration reads the first number of an entry's version, and returns 0 without one. systemd-boot
// sorts by that number even if the rest of the line is damaged.
func parseGeneration(content []byte) uint64 {
	return parseUintOrZero(string(digitsRegexp.Find(versionLineRegexp.Find(content))))
}

var digitsRegexp = regexp.MustCompile(`[0-9]+`)

func parseUintOrZero(s string) uint64 {
	if n, err := strconv.ParseUint(s, 10, 60); err == nil {
		return n
	}
	return 0
}

// maxGeneration is the largest generation.
func (all bootEntries) maxGeneration() (last uint64) {
	for _, e := range all {
		last = max(last, e.generation)
	}
	return last
}

// newestFor is the newest whole entry of a slot, a zero one when it has none.
func (all bootEntries) newestFor(s layout.Slot) (newest bootEntry) {
	for _, e := range all {
		if e.slot == s && e.isBootable() && (newest.content == nil || e.generation > newest.generation) {
			newest = e
		}
	}
	return newest
}

// isOnTrial reports whether a slot has entries, and each is counted.
func (all bootEntries) isOnTrial(s layout.Slot) (trial bool) {
	for _, e := range all {
		if e.slot == s && e.isBootable() {
			if e.bootCounter == "" {
				return false
			}
			trial = true
		}
	}
	return trial
}

// ReadCmdline returns the kernel's command line of a slot, by the entries of a FAT. On a Raspberry
// Pi, which needs none, there are only those of its first image: they speak for both slots.
func ReadCmdline(boot fs.FS, s layout.Slot) (string, error) {
	all, err := readBootEntries(boot)
	if err != nil {
		return "", fmt.Errorf("command line of slot %s: %w", s, err)
	}
	e := all.newestFor(s)
	if e.content == nil {
		e = all.newestFor(s.Other())
	}
	for l := range strings.Lines(string(e.content)) {
		if line, ok := strings.CutPrefix(strings.TrimSpace(l), "options "); ok {
			return layout.CmdlineWithSlot(line, s), nil
		}
	}
	return "", fmt.Errorf("command line of slot %s: no entry has one", s)
}
