package datadisk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/datapart"
	"redhen/images/layout"
)

// inspectedDisk is a disk or SD card with a redhen data partition.
type inspectedDisk struct {
	CandidateDisk
	partition partitionInfo
	contents  partitionContents
}

// partitionContents is the result of inspecting a partition.
type partitionContents struct {
	hasBoxState bool // the partition has the state of a box that is in a circle
	isLeftover  bool // see Manager.OldDisks
	lastUsedAt  time.Time
	usedBytes   int64
}

// AdoptableDisks returns the disks and SD cards that hold the data of a box that ran from another
// SD card.
func (m *Manager) AdoptableDisks() (all []CandidateDisk) {
	for _, o := range m.scanAdoptableDisks() {
		all = append(all, o.CandidateDisk)
	}
	return all
}

// AdoptDisk arranges for this box to take over, at the next boot, the identity and data of the box
// that is stored on the given disk. Nothing on the disk is erased. The data on the current SD card
// is deleted at that boot, so this method is meant for a box that has not joined a circle yet. An
// error is either a *[flash.RefusedError] or means that the SD card does not work.
func (m *Manager) AdoptDisk(device string) (CandidateDisk, error) {
	if !m.lockIfIdle() {
		return CandidateDisk{}, errBusy()
	}
	defer m.assignMu.Unlock()
	for _, o := range m.scanAdoptableDisks() {
		if o.DevicePath == device {
			return o.CandidateDisk, DiskAssignment{PartitionID: o.partition.id, DiskName: o.Name, AdoptExisting: true}.Write(m.CardDataDir)
		}
	}
	return CandidateDisk{}, newRefusal(CodeDiskNotFound, []any{"device", device}, "There is no disk %s with a box's data. Nothing was changed. Check that it is plugged in.", device)
}

// scanAdoptableDisks returns the data disks and SD cards whose box this box can replace.
func (m *Manager) scanAdoptableDisks() []inspectedDisk {
	if _, ok, err := ReadAssignment(m.CardDataDir); ok || err != nil {
		return nil
	}
	return slices.DeleteFunc(m.scanDataPartitions(), func(d inspectedDisk) bool { return !d.contents.hasBoxState || d.partition.id == "" })
}

// scanDataPartitions inspects the redhen data partitions that are not in use. It inspects nothing
// during a job, which must be able to open its disk at any time.
func (m *Manager) scanDataPartitions() (all []inspectedDisk) {
	m.inspectMu.Lock() // inspecting mounts a disk, so a concurrent scan would skip it as in use
	defer m.inspectMu.Unlock()
	if m.Status().IsRunning() {
		return nil
	}
	seen := map[string]partitionContents{}
	for _, p := range dataPartitionsOnUnusedDisks(m.RootFS, m.devDir()) {
		c, known := m.partitionContentsCache[p.device+p.id]
		if !known {
			c = m.inspectPartition(p)
		}
		seen[p.device+p.id] = c
		d := describeCandidate(p.disk)
		d.HasDataPartition, d.LastUsedAt, d.UsedBytes = true, c.lastUsedAt, c.usedBytes
		all = append(all, inspectedDisk{d, p, c})
	}
	m.partitionContentsCache = seen
	return all
}

// inspectPartition mounts a partition and reports whether it holds the data of a box. A partition
// that cannot be mounted may still hold such data, so it is reported as holding it, and the user
// can select it. The boot that tries to use the partition then reports what is wrong.
func (m *Manager) inspectPartition(p partitionInfo) partitionContents {
	if isUnformatted(p.device) { // partly erased, unless it is a fresh card
		return partitionContents{isLeftover: p.size > layout.MinDataPartitionSize}
	}
	withMounted := m.WithMountedPartition
	if withMounted == nil {
		withMounted = withReadOnlyMount
	}
	c := partitionContents{hasBoxState: true}
	_ = withMounted(p.device, func(dir string) {
		state := filepath.Join(dir, layout.DataDiskStateDir)
		use, _ := disk.UsageOf(dir) // on error the usage is zero, which stands for unknown
		c = partitionContents{hasBoxState: checkHasBoxData(dir) == nil, lastUsedAt: StateDirLastUsedAt(state), usedBytes: use.UsedBytes}
		c.isLeftover = !isInCircle(state) && (exists(filepath.Join(dir, retiredStateDir)) || exists(filepath.Join(dir, partialStateDir)) && !exists(filepath.Join(dir, verifiedMarker)))
	})
	return c
}

func isUnformatted(device string) bool {
	f, err := os.Open(device)
	if err != nil {
		return false
	}
	defer f.Close()
	state, _ := datapart.Inspect(f) // on error the state is StateUnrecognized
	return state == datapart.StateUnformatted
}

// withReadOnlyMount mounts a partition read-only and calls inspect with the mount point. The kernel
// first replays whatever a power cut left in the ext4 journal, as it would at any boot.
func withReadOnlyMount(device string, inspect func(dir string)) error {
	dir, err := os.MkdirTemp("", "redhen-disk-")
	if err != nil {
		return err
	}
	err = disk.MountReadOnly(device, dir, "ext4", "")
	if err == nil {
		inspect(dir)
		err = disk.Unmount(dir)
	}
	return errors.Join(err, os.Remove(dir))
}
