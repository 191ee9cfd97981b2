// Package flash makes the card of a box: it judges where a card is to be written, so
// that nobody's disk is lost, and writes an image and a box's settings there.
package flash

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"redhen/board/disk"
	"redhen/images/layout"
)

// RefusedError says in a sentence why a target is not written to. Nothing was changed.
type RefusedError struct {
	Message string // in English
	Code    string // what the sentence is about, for pages, with the facts in About; empty: no page shows it
	Details []any  // pairs of name and value
}

// Error implements error.
func (r *RefusedError) Error() string { return r.Message }

func newRefusal(format string, args ...any) error {
	return &RefusedError{Message: fmt.Sprintf(format, args...)}
}

// Target is where a card is to be written.
type Target struct {
	Path        string
	IsDevice    bool   // and not a file
	Description string // for people: "the card SD32G, 29.7 GiB"
	// LooksLikeCard is false for a disk that does not look like a card: it takes a second yes.
	LooksLikeCard bool
	// HasBoxData says that a box has kept its data there.
	HasBoxData bool
}

// maxCardSize is the size above which nothing is taken for a card, in bytes.
const maxCardSize = 2 << 40

// CheckTarget judges a target; root is rooted at / and tells of disks and mounts. A file may be
// new, or an image that was written before. The error is a *Refusal.
func CheckTarget(root fs.FS, path string) (Target, error) {
	st, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return checkNewFile(path)
	case err != nil:
		return Target{}, newRefusal("%s cannot be looked at (%v). Nothing was changed. Name the card's device, or a file.", path, err)
	case st.Mode().IsRegular():
		return checkExistingFile(path)
	case st.Mode()&fs.ModeDevice != 0 && st.Mode()&fs.ModeCharDevice == 0:
		real, err := filepath.EvalSymlinks(path) // /dev/disk/by-id/…
		if err != nil {
			return Target{}, newRefusal("%s cannot be looked at (%v). Nothing was changed. Name the card's device, or a file.", path, err)
		}
		return checkDevice(root, real)
	}
	return Target{}, newRefusal("%s is neither a card nor a file. Nothing was changed. Name the card's device, or a file.", path)
}

// ListCards are the disks of this computer that a card could be written to; root is rooted at /.
func ListCards(root fs.FS) (all []Target) {
	for _, d := range disk.List(root) {
		if t, err := checkWholeDisk(root, "/dev/"+d.Name, d); err == nil {
			all = append(all, t)
		}
	}
	return all
}

func checkNewFile(path string) (Target, error) {
	if strings.HasPrefix(filepath.Clean(path), "/dev/") {
		return Target{}, newRefusal("There is no %s. Nothing was changed. Is the card in its reader?", path)
	}
	return Target{Path: path, Description: "the file " + path, LooksLikeCard: true}, nil
}

// checkExistingFile takes images of ours for a target, and no other file.
func checkExistingFile(path string) (Target, error) {
	f, err := os.Open(path)
	if err != nil {
		return Target{}, newRefusal("%s cannot be read (%v). Nothing was changed. Name another file.", path, err)
	}
	defer f.Close()
	if st, err := f.Stat(); err == nil && st.Size() == 0 {
		return Target{Path: path, Description: "the file " + path, LooksLikeCard: true}, nil
	}
	if _, err := layout.FindDataPartition(f); err != nil {
		return Target{}, newRefusal("%s is there already, and is no redhen image. Nothing was changed. Name another file, or remove that one.", path)
	}
	return Target{Path: path, Description: "the file " + path, LooksLikeCard: true}, nil
}

// checkDevice judges a disk.
func checkDevice(root fs.FS, path string) (Target, error) {
	name := filepath.Base(path)
	for _, d := range disk.List(root) {
		for _, p := range d.Parts {
			if p.Name == name {
				return Target{}, newRefusal("%s is one partition of %s. Nothing was changed. Name the whole card: /dev/%s.", path, d.Name, d.Name)
			}
		}
		if d.Name == name {
			return checkWholeDisk(root, path, d)
		}
	}
	return Target{}, newRefusal("%s is no disk that a card could be. Nothing was changed. Name the card's device, or a file.", path)
}

func checkWholeDisk(root fs.FS, path string, d disk.Disk) (Target, error) {
	description := DescribeDisk(d)
	if where, ok := FindDiskUse(root, d); ok {
		return Target{}, newRefusal("%s (%s) is in use, at %s. Nothing was changed. Take it out of use (eject it), or name another one.", path, description, where)
	}
	switch {
	case d.ReadOnly:
		return Target{}, newRefusal("%s (%s) cannot be written to. Nothing was changed. Slide the lock on the card's side, or take another card.", path, description)
	case d.Size < layout.ImageSize:
		return Target{}, newRefusal("%s (%s) is too small. Nothing was changed. Take a card of 8 GB or more.", path, description)
	case d.Size > maxCardSize:
		return Target{}, newRefusal("%s (%s) is too large to be a card. Nothing was changed. Name the card's device.", path, description)
	}
	return Target{Path: path, IsDevice: true, Description: description, LooksLikeCard: looksLikeCard(d), HasBoxData: slices.ContainsFunc(d.Parts, hasBoxData)}, nil
}

// hasBoxData reports whether a box has kept its data on a partition: that of an image grows at
// the first start.
func hasBoxData(p disk.Partition) bool {
	return p.Label == layout.DataPartitionLabel && p.Size > layout.MinDataSize
}

// looksLikeCard reports whether a disk is what people put into readers.
func looksLikeCard(d disk.Disk) bool {
	return d.Kind == disk.SDCard || d.Kind == disk.USBStick
}

// DescribeDisk is a disk for people: "card SD32G, 29.7 GiB".
func DescribeDisk(d disk.Disk) string {
	kind := map[disk.Kind]string{disk.SDCard: "card", disk.USBStick: "stick or card in a reader", disk.EMMC: "soldered flash", disk.USBDisk: "USB disk"}[d.Kind]
	if kind == "" {
		kind = "disk"
	}
	return fmt.Sprintf("%s %s, %.1f GiB", kind, strings.TrimSpace(d.Model), float64(d.Size)/(1<<30))
}

// FindDiskUse returns where a disk or a part of it is in use: mounted, swapped to, or held
// by another device such as an encrypted volume.
func FindDiskUse(root fs.FS, d disk.Disk) (string, bool) {
	names := map[string]bool{"/dev/" + d.Name: true}
	dirs := []string{"sys/block/" + d.Name}
	for _, p := range d.Parts {
		names["/dev/"+p.Name] = true
		dirs = append(dirs, "sys/block/"+d.Name+"/"+p.Name)
	}
	for _, dir := range dirs {
		if held, err := fs.ReadDir(root, dir+"/holders"); err == nil && len(held) > 0 {
			return held[0].Name(), true
		}
	}
	if b, err := fs.ReadFile(root, "proc/swaps"); err == nil {
		for line := range strings.Lines(string(b)) {
			if f := strings.Fields(line); len(f) > 0 && names[f[0]] {
				return "swap", true
			}
		}
	}
	return findMountPoint(root, names)
}

// findMountPoint compares device numbers, since names in the table may be any.
func findMountPoint(root fs.FS, names map[string]bool) (string, bool) {
	b, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil {
		return "an unknown place", true // better refused
	}
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < 5 {
			continue
		}
		if where, err := fs.ReadLink(root, "sys/dev/block/"+f[2]); err == nil && names["/dev/"+filepath.Base(where)] {
			return f[4], true
		}
	}
	return "", false
}
