package datadisk

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"
	"syscall"
)

// OldDisks returns the plugged-in disks that hold only leftovers: data that has moved to another
// disk, an unfinished copy, or an unfinished erasure. No box can run from them.
func (m *Manager) OldDisks() (all []CandidateDisk) {
	for _, d := range m.scanDataPartitions() {
		if d.contents.isLeftover {
			all = append(all, d.CandidateDisk)
		}
	}
	return all
}

// EraseOldDisk begins to overwrite one of the [Manager.OldDisks] with zeros, which can take hours.
// The parameter typed is the user's confirmation and must be the name of the disk. An error is a
// *[flash.RefusedError].
func (m *Manager) EraseOldDisk(device, typed string) error {
	if !m.lockIfIdle() {
		return errBusy()
	}
	defer m.assignMu.Unlock()
	all := m.scanDataPartitions()
	i := slices.IndexFunc(all, func(d inspectedDisk) bool { return d.DevicePath == device && d.contents.isLeftover })
	if i < 0 {
		return errNoSuchDisk(device)
	}
	d := all[i]
	if err := d.checkTypedName(typed); err != nil {
		return err
	}
	m.inspectMu.Lock()
	f, err := os.OpenFile(m.devicePath(d.partition.disk), os.O_WRONLY|syscall.O_EXCL, 0) // fails if the disk is in use
	m.partitionContentsCache = nil
	m.inspectMu.Unlock()
	if err != nil {
		return newRefusal(CodeEraseFailed, []any{"disk", d.Name}, "Cannot erase %s (%v).", d.Name, err)
	}
	_ = removeMove(m.CardDataDir) // at worst, the page shows the failure of an earlier move again
	m.startJob(Status{Activity: Erasing, DiskName: d.Name}, func(ctx context.Context, j *job) {
		if err := cmp.Or(overwriteDisk(ctx, f, d.partition.start, j.meter.Load()), f.Close()); err != nil {
			j.status.Store(&Status{Activity: Failed, DiskName: d.Name, Failure: CodeEraseFailed, Detail: err.Error()})
			return
		}
		j.setActivity(Erased)
	})
	return nil
}

// overwriteDisk fills a disk with zeros. It begins at the data partition and reaches the partition
// table last, so that a partly erased disk is still recognized and never looks empty.
func overwriteDisk(ctx context.Context, f *os.File, partitionStart int64, meter *Meter) error {
	size, err := f.Seek(0, io.SeekEnd)
	meter.expect(size)
	zeros := make([]byte, 4*zeroFillBlockSize)
	for _, span := range [][2]int64{{partitionStart, size}, {0, partitionStart}} {
		for at := span[0]; at < span[1] && err == nil; at += int64(len(zeros)) {
			block := zeros[:min(int64(len(zeros)), span[1]-at)]
			_, err = f.WriteAt(block, at)
			err = cmp.Or(err, f.Sync(), ctx.Err())
			meter.Write(block)
		}
	}
	return err
}
