package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"redhen/provision/statedir"
)

const (
	// filesWipedAtStart is the number of reserved files whose space a box starts with.
	filesWipedAtStart = 8
	// minFreeWipeFiles is the real free space, in reserved files, that a box must have at all times.
	minFreeWipeFiles = 4
)

// ReserveFreeSpace allocates all free space to files that [Dir.Run] will overwrite, and wipes enough
// of them for the box to run. It does nothing unless the stage is [WipePending]. The box must be
// stopped, because the disk is completely full for a moment.
func (d *Dir) ReserveFreeSpace(ctx context.Context) error {
	if stage, err := d.Stage(); stage != WipePending {
		return err
	}
	dir := d.outside(statedir.WipeDir)
	err := inOrder(
		func() error { return cmp.Or(os.RemoveAll(dir), d.fs.MkdirAll(dir)) },
		func() error { return allocateFreeSpace(dir, d.wipeFileSize) },
		d.loadWipeFiles,
		func() error { return d.wipe(ctx, filesWipedAtStart) },
		func() error { return d.writeStep(stepWipe) },
	)
	if err != nil {
		return fmt.Errorf("reserve free space: %w", err) // Open releases the space
	}
	return nil
}

func (d *Dir) loadWipeFiles() error {
	dir := d.outside(statedir.WipeDir)
	names, err := d.fs.ReadDir(dir)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wipeFiles, d.borrowedBytes = nil, 0
	for _, name := range names {
		d.wipeFiles = append(d.wipeFiles, filepath.Join(dir, name))
		d.borrowedBytes += fileSize(filepath.Join(dir, name))
	}
	return ignoreNotExist(err)
}

// wipe erases at most limit reserved files.
func (d *Dir) wipe(ctx context.Context, limit int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for done := 0; done < limit && len(d.wipeFiles) > 0 && ctx.Err() == nil; done++ {
		d.percent = 100 * done / (done + len(d.wipeFiles))
		path, size := d.wipeFiles[0], fileSize(d.wipeFiles[0])
		d.mu.Unlock()
		err := d.eraseFile(path) // FreeSpace never releases the first file
		d.mu.Lock()
		if err != nil {
			return err
		}
		d.wipeFiles, d.borrowedBytes = d.wipeFiles[1:], d.borrowedBytes-size
	}
	return ctx.Err()
}

// finishWipe erases all reserved files. The wipe starts over if FreeSpace had to release one.
func (d *Dir) finishWipe(ctx context.Context) error {
	if err := inOrder(d.loadWipeFiles, func() error { return d.wipe(ctx, 1<<30) }); err != nil {
		return err
	}
	if err := d.removeIfEmpty(d.outside(statedir.WipeDir)); err != nil || d.readStep() != stepWipe {
		return err
	}
	return d.writeStep(stepDone)
}

// FreeSpace returns the free bytes that measure reports, plus those that the migration occupies only
// for now. Without the latter, the box would reject uploads and purge its users' deleted files. If
// real space runs short, FreeSpace releases a reserved file unwiped.
func (d *Dir) FreeSpace(measure func() (int64, error)) (int64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	free, err := measure()
	total := free + d.borrowedBytes
	if last := len(d.wipeFiles) - 1; last > 0 && err == nil && free < minFreeWipeFiles*d.wipeFileSize {
		d.borrowedBytes -= fileSize(d.wipeFiles[last])
		// Removing the step file needs no free space, and repeats the wipe.
		releaseErr := errors.Join(ignoreNotExist(d.fs.Remove(d.inside(statedir.EncryptionStepFile))), d.fs.Remove(d.wipeFiles[last]))
		d.cfg.Logger.Warn("released reserved space before wiping it", "err", releaseErr)
		d.wipeFiles = d.wipeFiles[:last]
	}
	return total, err
}

// borrow makes FreeSpace count bytes as free until giveBack is called.
func (d *Dir) borrow(bytes int64) (giveBack func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.borrowedBytes += bytes
	return func() { d.borrow(-bytes) }
}
