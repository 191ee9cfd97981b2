// Package datadisk lets a box store its data on a disk that lasts longer than its SD card. It
// checks and formats the disk, moves the data there from the SD card or from another disk, and finds
// the disk again at every boot. A disk is erased only after the user has typed its name.
//
// A box with a new SD card can also adopt the data disk or the old SD card of another box, and then
// continues as that box.
package datadisk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/images/disk/flash"
	"redhen/provision/atomicfile"
)

// DiskAssignment is a state file on the SD card. It says which disk holds the box's data, or will hold
// it after the next boot. A disk that the data has left has the same file, which names the next disk.
type DiskAssignment struct {
	// PartitionID is the GUID of the partition. All redhen SD cards have the same partition GUIDs,
	// so for another SD card it is the UUID of the file system instead.
	PartitionID string `json:"part"`
	DiskName    string `json:"words"` // the name of the disk
	// MoveComplete is true once the data is on the disk. Any data left on the SD card is then
	// obsolete.
	MoveComplete bool `json:"moved,omitempty"`
	// NeedsRename is true on a disk that the data is leaving. The move is committed only once that
	// disk's state directory has been renamed.
	NeedsRename bool `json:"needsRename,omitempty"`
	// AdoptExisting is true if the disk holds the data of a box that ran from another SD card, and
	// this box is to continue with that data. Nothing is copied to the disk.
	AdoptExisting bool `json:"found,omitempty"`
	// FailureReason is the reason why an older release failed to move the data to the disk. The data
	// is then still on the SD card.
	FailureReason string `json:"failed,omitempty"`
}

const (
	assignmentFileName    = "data-disk.json"
	maxAssignmentFileSize = 4 << 10 // bytes
)

// ReadAssignment reads the file in dir, the data directory of an SD card, that says which data disk
// the box uses. It returns false if there is no such file. After an error, the caller cannot know
// whether the box's data is on the SD card or on a disk.
func ReadAssignment(dir string) (o DiskAssignment, ok bool, err error) {
	b, err := atomicfile.Read(filepath.Join(dir, assignmentFileName), maxAssignmentFileSize)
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
		return o, false, fmt.Errorf("read data disk assignment: %w", err)
	}
	return o, true, nil
}

// Write stores the assignment in the data directory of an SD card.
func (a DiskAssignment) Write(dir string) error {
	b, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return atomicfile.Replace(filepath.Join(dir, assignmentFileName), append(b, '\n'))
}

// RemoveAssignment deletes the [DiskAssignment] of a data disk from the SD card. The box's data
// stays on the SD card.
func RemoveAssignment(dir string) error {
	return atomicfile.Remove(filepath.Join(dir, assignmentFileName))
}

// CandidateDisk is a disk that could hold the data of a box.
type CandidateDisk struct {
	DevicePath  string // such as "/dev/sda"
	Name        string // the user types this to confirm erasing the disk
	Description string // for the command line: "USB disk Extreme 55AE, 931.5 GiB"
	Size        int64  // bytes
	// HasDataPartition is true if the disk has a redhen data partition. Such a disk may hold files
	// that exist nowhere else.
	HasDataPartition bool
	// IsInitialized is true if the disk has partitions or a file system, and so may hold somebody's files.
	IsInitialized bool
	// LastUsedAt and UsedBytes help the user tell apart the disks that [Manager.AdoptableDisks]
	// lists. They are the time at which the disk's box last recorded a change, and the amount of
	// data on the disk. They are zero if unknown.
	LastUsedAt time.Time
	UsedBytes  int64
}

// Manager lists and selects data disks for a running box. The box's data may be on its SD card or
// already on a disk.
type Manager struct {
	RootFS      fs.FS  // rooted at /; provides information on disks and mounts
	DevDir      string // directory of the device files; "" means /dev
	CardDataDir string // data directory of the SD card
	StateDir    string // state directory, on the SD card or on the disk
	// WithMountedPartition calls inspect with a directory that shows the files of a partition. If
	// it is nil, the partition is mounted for the duration of the call.
	WithMountedPartition func(device string, findCandidate func(dir string)) error

	// IsBackupDisk reports whether the disk with this kernel name receives backups. It may be nil.
	IsBackupDisk func(name string) bool

	Box            string // the ID of the box
	TargetMountDir string // where a new disk is mounted; "" means [layout.NewDiskMountDir]
	Logger         *slog.Logger
	// DiskKey returns the key of an encrypted box, and nil for any other box. An error means that the
	// data cannot be moved at the moment.
	DiskKey func(context.Context) (*fscrypt.Key, error)
	// Restart stores the clear key of an encrypted box, calls prepare, and restarts the box. It is
	// called again if it returns a *[flash.RefusedError].
	Restart func(ctx context.Context, prepare func() error) error

	mountTargetForTest func(id string) (dir string, unmount func(), err error)

	assignMu sync.Mutex      // held while a disk is being formatted or adopted, and guards runCtx
	runCtx   context.Context // the context of Run
	job      atomic.Pointer[job]

	inspectMu              sync.Mutex                   // guards partitionContentsCache
	partitionContentsCache map[string]partitionContents // cached inspection results for the partitions that are plugged in
}

// CandidateDisks returns the disks that could store the box's data, sorted by device name.
func (m *Manager) CandidateDisks() (all []CandidateDisk) {
	m.inspectMu.Lock()
	defer m.inspectMu.Unlock()
	for _, d := range disk.List(m.RootFS) {
		if t, err := m.checkSuitable(d); err == nil {
			all = append(all, t)
		}
	}
	return all
}

// UnsuitableDisks returns a *[flash.RefusedError] for each unused disk that cannot store the box's
// data.
func (m *Manager) UnsuitableDisks() (reasons []error) {
	m.inspectMu.Lock()
	defer m.inspectMu.Unlock()
	for _, d := range disk.List(m.RootFS) {
		if _, used := flash.FindDiskUse(m.RootFS, d); !used {
			if _, err := m.checkSuitable(d); err != nil {
				reasons = append(reasons, err)
			}
		}
	}
	return reasons
}

// FormatAndAssign erases a disk and begins to move the box's data to it. The parameter typed is the
// user's confirmation and must be the name of the disk. Formatting takes seconds. The move continues
// in the background and ends with a restart; see [Manager.Status]. An error is either a
// *[flash.RefusedError] or means that the disk does not work. In both cases the box's data stays
// where it was.
func (m *Manager) FormatAndAssign(ctx context.Context, device, typed string) (CandidateDisk, error) {
	if !m.lockIfIdle() {
		return CandidateDisk{}, errBusy()
	}
	defer m.assignMu.Unlock()
	m.inspectMu.Lock()
	defer m.inspectMu.Unlock()
	d, err := m.findDisk(device)
	if err != nil {
		return CandidateDisk{}, err
	}
	t, err := m.checkSuitable(d)
	if err = cmp.Or(err, t.checkTypedName(typed)); err != nil {
		return t, err
	}
	part, err := FormatDisk(m.devicePath(d), d.LogicalBlockSize)
	if err != nil {
		return t, fmt.Errorf("prepare disk: %w", err)
	}
	if err := ctx.Err(); err != nil { // the caller has stopped waiting
		return t, err
	}
	if err := (Move{PartitionID: part, DiskName: t.Name, Box: m.Box, IsEncrypted: isEncrypted(m.StateDir)}).Write(m.CardDataDir); err != nil {
		return t, err
	}
	m.resumeMove()
	return t, nil
}

// lockIfIdle locks assignMu, unless the manager is busy with a disk.
func (m *Manager) lockIfIdle() bool {
	if !m.assignMu.TryLock() {
		return false
	}
	isIdle := !m.Status().IsRunning()
	if !isIdle {
		m.assignMu.Unlock()
	}
	return isIdle
}

func (m *Manager) devDir() string { return cmp.Or(m.DevDir, "/dev") }

func (m *Manager) devicePath(d disk.Disk) string { return filepath.Join(m.devDir(), d.Name) }

func (d CandidateDisk) checkTypedName(typed string) error {
	if d.MatchesTypedName(typed) {
		return nil
	}
	return newRefusal(CodeNameMismatch, []any{"name", d.Name, "typed", typed}, "The disk is named “%s”, but you typed “%s”. Nothing was changed. Type its name to erase it.", d.Name, typed)
}

// MatchesTypedName reports whether typed is the name of the disk, ignoring case and extra white space.
func (d CandidateDisk) MatchesTypedName(typed string) bool {
	return strings.EqualFold(strings.Join(strings.Fields(typed), " "), strings.Join(strings.Fields(d.Name), " "))
}

// findDisk returns the disk with the given device path. It fails if the box is about to adopt a disk.
func (m *Manager) findDisk(device string) (disk.Disk, error) {
	if o, ok, err := ReadAssignment(m.CardDataDir); err != nil || ok && !o.MoveComplete {
		return disk.Disk{}, newRefusal(CodeAlreadyAssigned, []any{"disk", o.DiskName}, "This box is about to store its data on %s. Nothing was changed. Restart the box first.", cmp.Or(o.DiskName, "a disk"))
	}
	for _, d := range disk.List(m.RootFS) {
		if "/dev/"+d.Name == device {
			return d, nil
		}
	}
	return disk.Disk{}, errNoSuchDisk(device)
}

// checkSuitable returns an error if a disk cannot serve as the box's data disk, for example because
// it is in use, lasts no longer than an SD card, or is too small for the box's data.
func (m *Manager) checkSuitable(d disk.Disk) (CandidateDisk, error) {
	t := describeCandidate(d)
	device, description := t.DevicePath, t.Description
	if where, ok := flash.FindDiskUse(m.RootFS, d); ok {
		return CandidateDisk{}, newRefusal(CodeDiskInUse, []any{"disk", displayName(d), "where", where}, "%s (%s) is in use at %s. Nothing was changed. Choose another disk.", device, description, where)
	}
	usage, err := disk.UsageOf(m.StateDir)
	if err != nil {
		return CandidateDisk{}, newRefusal(CodeDataSizeUnknown, []any{"why", err}, "Cannot determine the size of this box's data (%v). Nothing was changed. Check the box's faults first.", err)
	}
	switch {
	case m.IsBackupDisk != nil && m.IsBackupDisk(d.Name):
		return CandidateDisk{}, newRefusal(CodeBackupDisk, []any{"disk", displayName(d)}, "%s (%s) holds a backup of your circle. Nothing was changed. Use another disk, or stop that backup first.", device, description)
	case d.Kind == disk.SDCard || d.Kind == disk.USBStick || d.Kind == disk.EMMC || d.Kind == disk.OtherKind:
		return CandidateDisk{}, newRefusal(CodeLowEndurance, []any{"disk", displayName(d)}, "%s (%s) isn’t likely to last longer than the SD card. Nothing was changed. Use an SSD or a hard drive.", device, description)
	case d.ReadOnly || d.Wear.IsWornOut:
		return CandidateDisk{}, newRefusal(CodeWornOut, []any{"disk", displayName(d)}, "%s (%s) is worn out or write-protected. Nothing was changed. Use another disk.", device, description)
	case d.LogicalBlockSize > maxSectorSize:
		return CandidateDisk{}, newRefusal(CodeUnsupportedSectorSize, []any{"disk", displayName(d), "n", d.LogicalBlockSize}, "%s (%s) has %d-byte sectors, which redhen does not support. Nothing was changed. Use another disk.", device, description, d.LogicalBlockSize)
	case d.Size < max(minDiskSize, usage.UsedBytes*5/4):
		return CandidateDisk{}, newRefusal(CodeTooSmall, []any{"disk", displayName(d)}, "%s (%s) is too small for this box's data. Nothing was changed. Use a larger disk.", device, description)
	}
	if t.IsInitialized, err = isInitialized(m.devicePath(d)); err != nil {
		return CandidateDisk{}, newRefusal(CodeTargetFailing, []any{"disk", t.Name}, "%s (%s) cannot be read (%v). Nothing was changed. Check its cable, or use another disk.", device, description, err)
	}
	t.HasDataPartition = HasDataPartition(m.devDir(), d)
	return t, nil
}

func describeCandidate(d disk.Disk) CandidateDisk {
	return CandidateDisk{DevicePath: "/dev/" + d.Name, Name: displayName(d), Description: flash.DescribeDisk(d), Size: d.Size}
}

// isInitialized reports whether a disk has data in its first MiB, as it does with any partition table
// or file system and for any sector size.
func isInitialized(device string) (bool, error) {
	f, err := os.Open(device)
	if err != nil {
		return false, err
	}
	defer f.Close()
	head := make([]byte, partitionOffset)
	_, err = f.ReadAt(head, 0)
	return slices.Max(head) != 0, err
}

// displayName returns the name that the user sees for a disk and must type to have it erased.
func displayName(d disk.Disk) string { return cmp.Or(strings.TrimSpace(d.Model), d.Name) }

// minDiskSize is the minimum size of a data disk, in bytes. A smaller disk would gain nothing.
const minDiskSize = 1 << 30

// maxSectorSize is the block size of the file system, in bytes.
const maxSectorSize = 4096

// RefusalCode says why a disk was rejected. It is the [flash.RefusedError.Code] of an error from
// [Manager.FormatAndAssign].
type RefusalCode string

// Reasons for rejecting a disk. The comments list the keys that the error has in
// [flash.RefusedError.Details].
const (
	CodeFormatInProgress      RefusalCode = "busy"       // another disk is being formatted, filled or erased
	CodeNameMismatch          RefusalCode = "misnamed"   // the typed name is wrong; keys: name, typed
	CodeAlreadyAssigned       RefusalCode = "settled"    // the box is about to adopt a disk; key: disk
	CodeDiskNotFound          RefusalCode = "missing"    // there is no such disk; key: device
	CodeDiskInUse             RefusalCode = "in-use"     // the disk is in use; keys in the error's Details: disk, where
	CodeBackupDisk            RefusalCode = "backup"     // the disk receives backups; key: disk
	CodeDataSizeUnknown       RefusalCode = "uncounted"  // the size of the box's data is unknown; key: why
	CodeLowEndurance          RefusalCode = "short"      // the disk does not last longer than an SD card; key: disk
	CodeWornOut               RefusalCode = "worn"       // the disk is worn out or write-protected; key: disk
	CodeUnsupportedSectorSize RefusalCode = "odd"        // the disk has sectors of n bytes; keys: disk, n
	CodeTooSmall              RefusalCode = "small"      // the disk is too small; key in the error's Details: disk
	CodeReleaseOnTrial        RefusalCode = "on-trial"   // the running release is an update that has not been confirmed as healthy yet
	CodeEncrypting            RefusalCode = "encrypting" // the box is still encrypting its files
)

// Reasons why a job has failed. Their messages have the key disk.
const (
	CodeTargetFailing     RefusalCode = "failing"    // the new disk returns errors or wrong data
	CodeSourceUnreadable  RefusalCode = "unreadable" // a file of the box cannot be read
	CodeChangedDuringMove RefusalCode = "changed"    // the box was reset or encrypted, or the new disk was used
	CodeLockedFolder      RefusalCode = "locked"     // an encrypted directory lacks its key
	CodeEraseFailed       RefusalCode = "not-erased" // the old disk was not overwritten completely
)

func errBusy() error {
	return newRefusal(CodeFormatInProgress, nil, "The box is already busy with a disk. Nothing else was changed. Wait for that to finish.")
}

func errNoSuchDisk(device string) error {
	return newRefusal(CodeDiskNotFound, []any{"device", device}, "There is no disk %s. Nothing was changed. Check that it is plugged in.", device)
}

func newRefusal(code RefusalCode, details []any, format string, args ...any) error {
	return &flash.RefusedError{Code: string(code), Details: details, Message: fmt.Sprintf(format, args...)}
}
