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

// ErrUnfinished means that plaintext files remain, so that a wipe would come too early.
var ErrUnfinished = errors.New("data is not fully encrypted yet")

// IsWiped reports whether the free space has been overwritten since the migration.
func (d *Dir) IsWiped() bool { return d.readStep() == stepDone }

// CheckReadyForWipe returns [ErrLocked] or [ErrUnfinished] if [Dir.WipeSharedDisk] would.
func (d *Dir) CheckReadyForWipe() error {
	switch stage, err := d.Stage(); {
	case stage == Locked:
		return cmp.Or(err, ErrLocked)
	case stage != Done:
		return ErrUnfinished
	}
	return nil
}

// WipeSharedDisk overwrites the free space of a file system that the box shares with other programs.
// The box must be stopped. The caller must be root, because ext4 withholds some blocks from other
// users. The file system is full for a moment, and gets its space back as the wipe proceeds.
func (d *Dir) WipeSharedDisk(ctx context.Context, progress func(percent int)) error {
	if err := d.CheckReadyForWipe(); err != nil {
		return err
	}
	// The directory belongs to an unprivileged user, so no link may lead out of it.
	root, err := os.OpenRoot(d.cfg.StateDir)
	if err != nil {
		return err
	}
	defer root.Close()
	// Writing in place keeps the file's owner. A torn write only means that the wipe is due again.
	step, err := root.OpenFile(filepath.Join(statedir.EncryptedDir, statedir.EncryptionStepFile), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer step.Close()
	if err := d.zeroFreeSpace(ctx, progress); err != nil {
		return fmt.Errorf("overwrite free space: %w", err)
	}
	_, err = step.WriteString(stepDone)
	return cmp.Or(err, step.Truncate(int64(len(stepDone))), step.Sync())
}

// zeroFreeSpace allocates all free space, and releases each piece once it is durably overwritten.
func (d *Dir) zeroFreeSpace(ctx context.Context, progress func(percent int)) error {
	files, total, err := allocateUnnamed(d.cfg.StateDir)
	zeros, done := make([]byte, d.wipeFileSize/4), int64(0)
	for _, f := range files {
		for end := f.size; end > 0 && err == nil; {
			start := max(0, end-int64(len(zeros)))
			_, err = f.WriteAt(zeros[:end-start], start)
			err = cmp.Or(err, f.Sync(), f.Truncate(start), ctx.Err())
			done, end = done+end-start, start
			progress(int(100 * done / total))
		}
		f.Close()
	}
	return err
}

// unnamedFile occupies free space until it is closed, the process dies or the power fails.
type unnamedFile struct {
	*os.File
	size int64
}
