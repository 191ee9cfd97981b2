package datadisk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// adoptableDisk is a data disk of another card, or another card itself.
type adoptableDisk struct {
	Candidate
	partitionID string // as Assignment.PartitionID
}

// partitionContents is what was seen on a partition.
type partitionContents struct {
	hasBoxState bool // the state of a box that is in a circle
	lastUsed    time.Time
	usedBytes   int64
}

// AdoptableDisks are the disks and cards with the data of a box that ran from another card.
func (b *Manager) AdoptableDisks() (all []Candidate) {
	for _, o := range b.scanAdoptableDisks() {
		all = append(all, o.Candidate)
	}
	return all
}

// AdoptDisk orders that the box is, from the next start, the one whose data a disk has. Nothing
// on the disk is erased; what the card has is removed then, so this is for a box that
// belongs to nobody yet. An error is a *flash.RefusedError, or the card does not work.
func (b *Manager) AdoptDisk(device string) (Candidate, error) {
	if !b.assignMu.TryLock() {
		return Candidate{}, newRefusal(CodeBusy, nil, "A disk is being made ready already. Nothing else was changed. Wait until that is done.")
	}
	defer b.assignMu.Unlock()
	for _, o := range b.scanAdoptableDisks() {
		if o.Device == device {
			return o.Candidate, Assignment{PartitionID: o.partitionID, DiskName: o.Name, AdoptExisting: true}.Write(b.CardDataDir)
		}
	}
	return Candidate{}, newRefusal(CodeDiskNotFound, []any{"device", device}, "There is no disk %s with the data of a box. Nothing was changed. Is it plugged in?", device)
}

func (b *Manager) scanAdoptableDisks() (all []adoptableDisk) {
	if _, ok, err := ReadAssignment(b.CardDataDir); ok || err != nil {
		return nil
	}
	b.inspectMu.Lock() // a disk that is looked into is in use
	defer b.inspectMu.Unlock()
	seen := map[string]partitionContents{}
	for _, p := range unusedDataPartitions(b.RootFS, orDefault(b.DevDir, "/dev")) {
		c, known := b.contentsCache[p.device+p.id]
		if !known {
			c = b.inspectPartition(p.device)
		}
		if seen[p.device+p.id] = c; c.hasBoxState {
			d := p.disk
			all = append(all, adoptableDisk{Candidate{Device: "/dev/" + d.Name, Name: displayName(d), Description: flash.DescribeDisk(d), Size: d.Size, HasDataPartition: true, LastUsed: c.lastUsed, UsedBytes: c.usedBytes}, p.id})
		}
	}
	b.contentsCache = seen
	return all
}

// inspectPartition tells what a partition has. One that cannot be read may have a box: it is offered,
// and the start that tries it says what is wrong.
func (b *Manager) inspectPartition(device string) partitionContents {
	withMounted := b.WithMountedPartition
	if withMounted == nil {
		withMounted = withReadOnlyMount
	}
	c := partitionContents{hasBoxState: true}
	_ = withMounted(device, func(dir string) {
		state := filepath.Join(dir, layout.DataDiskStateDir)
		use, _ := disk.UsageOf(dir) // zero: not known
		c = partitionContents{checkHasBoxData(dir) == nil, LastUsed(state), use.Used}
	})
	return c
}

// withReadOnlyMount shows the files of a partition, for reading. The kernel finishes first what a power
// cut left in its journal, as any start would.
func withReadOnlyMount(device string, inspect func(dir string)) error {
	dir, err := os.MkdirTemp("", "redhen-disk-")
	if err != nil {
		return err
	}
	err = syscall.Mount(device, dir, "ext4", syscall.MS_RDONLY|syscall.MS_NOSUID|syscall.MS_NODEV|syscall.MS_NOEXEC, "")
	if err == nil {
		inspect(dir)
		err = syscall.Unmount(dir, syscall.MNT_DETACH)
	}
	return errors.Join(err, os.Remove(dir))
}
