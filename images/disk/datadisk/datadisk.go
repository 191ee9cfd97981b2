// Package datadisk has a box keep its data on a disk that lasts longer than its card:
// it judges and prepares the disk, moves there what the card holds, and finds the disk
// again at every start. A disk is erased only after its name was typed.
package datadisk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/atomicfile"
)

// Assignment says, on the card, which disk has the data of the box, or is to have it after
// the next start.
type Assignment struct {
	// PartitionID is the GUID of the partition; of another card's, which are all alike, that of its
	// file system.
	PartitionID string `json:"part"`
	DiskName    string `json:"words"` // the name of the disk
	// MoveComplete says that the data is on the disk, and nothing of it on the card any more counts.
	MoveComplete bool `json:"moved,omitempty"`
	// AdoptExisting says that the disk has the data of another card's box, which this one goes on
	// with: nothing moves there.
	AdoptExisting bool `json:"found,omitempty"`
	// FailureReason says why the data did not move: it is on the card as before.
	FailureReason string `json:"failed,omitempty"`
}

const (
	assignmentFileName = "data-disk.json"
	maxAssignmentSize  = 4 << 10 // bytes
)

// ReadAssignment returns the order in the data folder of a card, false when there is none. With an
// error nobody knows where the data is.
func ReadAssignment(dir string) (o Assignment, ok bool, err error) {
	b, err := atomicfile.Read(filepath.Join(dir, assignmentFileName), maxAssignmentSize)
	if errors.Is(err, fs.ErrNotExist) {
		return o, false, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &o)
	}
	if err == nil && o.PartitionID == "" {
		err = errors.New("no disk is named")
	}
	if err != nil {
		return o, false, fmt.Errorf("where the data is: %w", err)
	}
	return o, true, nil
}

// Write leaves the order in the data folder of a card.
func (o Assignment) Write(dir string) error {
	b, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return atomicfile.Replace(filepath.Join(dir, assignmentFileName), append(b, '\n'))
}

// RemoveAssignment takes an order back. The data stays on the card.
func RemoveAssignment(dir string) error { return os.Remove(filepath.Join(dir, assignmentFileName)) }

// Candidate is a disk that could keep the data of a box.
type Candidate struct {
	Device      string // "/dev/sda"
	Name        string // is typed to have it erased
	Description string // for the command line: "USB disk Extreme 55AE, 931.5 GiB"
	Size        int64  // bytes
	// HasDataPartition says that the disk has a partition for the data of a box: it may hold files that
	// are nowhere else.
	HasDataPartition bool
	// LastUsed and Kept tell disks apart that Found lists: when their box last noted a change, and
	// how many bytes they hold. Zero: not known.
	LastUsed  time.Time
	UsedBytes int64
}

// Manager is a running box that keeps its data on its card, or on a disk already.
type Manager struct {
	RootFS      fs.FS  // rooted at /: tells of disks and mounts
	DevDir      string // where devices are; empty: /dev
	CardDataDir string // data folder of the card
	StateDir    string // state directory, on the card or the disk
	// WithMountedPartition shows the files of a partition; nil: it is mounted for that time.
	WithMountedPartition func(device string, findCandidate func(dir string)) error

	assignMu sync.Mutex // held while a disk is prepared

	inspectMu     sync.Mutex                   // guards seen
	contentsCache map[string]partitionContents // of the partitions that are plugged in
}

// Candidates are the disks that could take the data, best first.
func (b *Manager) Candidates() (all []Candidate) {
	for _, d := range disk.List(b.RootFS) {
		if t, err := b.checkSuitable("/dev/"+d.Name, d); err == nil {
			all = append(all, t)
		}
	}
	return all
}

// FormatAndAssign erases a disk and orders that the data goes there at the next start, when
// typed is the disk's name. That takes minutes, in which the box serves. An error is a
// *flash.RefusedError, or the disk does not work; what the box keeps is where it was.
func (b *Manager) FormatAndAssign(ctx context.Context, device, typed string) (Candidate, error) {
	if !b.assignMu.TryLock() {
		return Candidate{}, newRefusal(CodeBusy, nil, "A disk is being made ready already. Nothing else was changed. Wait until that is done.")
	}
	defer b.assignMu.Unlock()
	t, err := b.findCandidate(device)
	if err != nil {
		return t, err
	}
	if !t.MatchesName(typed) {
		return t, newRefusal(CodeNameMismatch, []any{"name", t.Name, "typed", typed}, "The name of that disk is “%s”, and “%s” was typed. Nothing was changed. Type its name to have everything on it erased.", t.Name, typed)
	}
	part, err := FormatDisk(t.Device)
	if err != nil {
		return t, fmt.Errorf("make disk ready: %w", err)
	}
	if err := ctx.Err(); err != nil { // nobody waits for it any more
		return t, err
	}
	return t, Assignment{PartitionID: part, DiskName: t.Name}.Write(b.CardDataDir)
}

// MatchesName reports whether somebody typed the name of the disk.
func (t Candidate) MatchesName(typed string) bool {
	return strings.EqualFold(strings.Join(strings.Fields(typed), " "), strings.Join(strings.Fields(t.Name), " "))
}

func (b *Manager) findCandidate(device string) (Candidate, error) {
	if o, ok, err := ReadAssignment(b.CardDataDir); err != nil || ok {
		return Candidate{}, newRefusal(CodeAlreadyAssigned, []any{"disk", o.DiskName}, "This box keeps what it has on %s already, or is about to. Nothing was changed. To change that disk for another one, let a new box take the place of this one.", orDefault(o.DiskName, "a disk"))
	}
	for _, d := range disk.List(b.RootFS) {
		if "/dev/"+d.Name == device {
			return b.checkSuitable(device, d)
		}
	}
	return Candidate{}, newRefusal(CodeDiskNotFound, []any{"device", device}, "There is no disk %s. Nothing was changed. Is it plugged in?", device)
}

// checkSuitable refuses a disk that is no better than the card, or too small for what is kept.
func (b *Manager) checkSuitable(device string, d disk.Disk) (Candidate, error) {
	description := flash.DescribeDisk(d)
	if where, ok := flash.FindDiskUse(b.RootFS, d); ok {
		return Candidate{}, newRefusal(CodeDiskInUse, []any{"disk", displayName(d), "where", where}, "%s (%s) is in use, at %s. Nothing was changed. Name another disk.", device, description, where)
	}
	usage, err := disk.UsageOf(b.StateDir)
	if err != nil {
		return Candidate{}, newRefusal(CodeUsageUnknown, []any{"why", err}, "Nobody can tell how much this box keeps (%v). Nothing was changed. Look at the box's faults first.", err)
	}
	switch {
	case d.Kind == disk.SDCard || d.Kind == disk.USBStick || d.Kind == disk.EMMC || d.Kind == disk.OtherKind:
		return Candidate{}, newRefusal(CodeLowEndurance, []any{"disk", displayName(d)}, "%s (%s) does not last longer than the card. Nothing was changed. Take an SSD or another real disk.", device, description)
	case d.ReadOnly || d.Wear.WornOut:
		return Candidate{}, newRefusal(CodeWornOut, []any{"disk", displayName(d)}, "%s (%s) is worn out or locked. Nothing was changed. Take another disk.", device, description)
	case d.Block != layout.SectorSize:
		return Candidate{}, newRefusal(CodeUnsupportedSectorSize, []any{"disk", displayName(d), "n", d.Block}, "%s (%s) counts in pieces of %d bytes, which redhen cannot use yet. Nothing was changed. Take another disk.", device, description, d.Block)
	case d.Size < max(minDiskSize, usage.Used*5/4):
		return Candidate{}, newRefusal(CodeTooSmall, []any{"disk", displayName(d)}, "%s (%s) is too small for what this box keeps. Nothing was changed. Take a larger disk.", device, description)
	}
	return Candidate{Device: device, Name: displayName(d), Description: description, Size: d.Size, HasDataPartition: hasDataPartition(d)}, nil
}

// hasDataPartition reports whether a disk has a partition for the data of a box.
func hasDataPartition(d disk.Disk) bool {
	return slices.ContainsFunc(d.Parts, func(p disk.Partition) bool { return p.Label == layout.DataPartitionLabel })
}

// displayName is what is typed to have a disk erased, and what people call it.
func displayName(d disk.Disk) string { return orDefault(strings.TrimSpace(d.Model), d.Name) }

// minDiskSize is the least of a disk, in bytes: a smaller one is no gain.
const minDiskSize = 1 << 30

// RefusalCode says why a disk is not taken: Refusal.Code of what Choose returns.
type RefusalCode string

// Why a disk is not taken.
const (
	CodeBusy                  RefusalCode = "busy"      // another is being made ready
	CodeNameMismatch          RefusalCode = "misnamed"  // name, typed
	CodeAlreadyAssigned       RefusalCode = "settled"   // the box keeps what it has on disk
	CodeDiskNotFound          RefusalCode = "missing"   // device
	CodeDiskInUse             RefusalCode = "in-use"    // disk, where
	CodeUsageUnknown          RefusalCode = "uncounted" // nobody knows how much the box keeps: why
	CodeLowEndurance          RefusalCode = "short"     // disk does not last longer than a card
	CodeWornOut               RefusalCode = "worn"      // disk is worn out or locked
	CodeUnsupportedSectorSize RefusalCode = "odd"       // disk counts in pieces of n bytes
	CodeTooSmall              RefusalCode = "small"     // disk
	CodeReleaseOnTrial        RefusalCode = "on-trial"  // the release that runs has yet to prove itself
)

func newRefusal(code RefusalCode, details []any, format string, args ...any) error {
	return &flash.RefusedError{Code: string(code), Details: details, Message: fmt.Sprintf(format, args...)}
}

func orDefault(s, fallback string) string {
	if s == "" {
		return fallback
	}
	return s
}
