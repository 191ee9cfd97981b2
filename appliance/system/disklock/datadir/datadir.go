// Package datadir migrates the circle's data in a state directory to an encrypted subdirectory, and
// overwrites the plaintext that is left behind. Every step can be repeated after a power cut.
//
//  1. While the box is stopped, [Dir.Encrypt] copies everything but chunks and archives to a staging
//     directory. Renaming that directory commits the migration.
//  2. While the box runs, [Dir.Run] moves the chunks and archives. [Dir.ChunkFS] finds a chunk on
//     either side in the meantime.
//  3. If the box has the file system to itself, [Dir.ReserveFreeSpace] and then [Dir.Run] overwrite
//     the free space, which holds the files that were deleted before the migration. Otherwise an
//     administrator does that with [Dir.WipeSharedDisk].
//
// Steps 1 and 2 overwrite each original before they remove it.
package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"redhen/board/disk/fscrypt"
	"redhen/provision/atomicfile"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// The errors that a caller of a [Dir] may want to tell apart.
var (
	ErrLocked        = errors.New("data directory is locked")
	ErrNoSpace       = errors.New("not enough free space to encrypt the data")
	ErrSpansDisks    = errors.New("state directory contains a symbolic link or a mount point")
	ErrRestartNeeded = errors.New("box must stop to reserve its free space")
)

// Stage says how far the migration of a directory is.
type Stage int

// The stages. Only a directory that is Done is known to have no plaintext files left.
const (
	Unencrypted Stage = iota
	Locked            // the progress is unknown until the directory is unlocked
	Moving
	WipePending
	Wiping
	Done
)

// The contents of [statedir.EncryptionStepFile]. A missing or corrupt file means stepMove, from
// which it is always safe to continue.
const (
	stepEraseOriginals = "erase-originals"
	stepMove           = "move"
	stepReserve        = "reserve"
	stepWipe           = "wipe"
	stepDone           = "done"
)

const retryDelay = 10 * time.Minute

// Config configures a [Dir].
type Config struct {
	StateDir string
	Driver   fscrypt.Driver // nil means the kernel
	// WipeFreeSpace enables step 3, which fills the whole file system. No other program may depend
	// on that file system.
	WipeFreeSpace bool
	Logger        *slog.Logger // nil disables logging
}

// Dir is the data directory of a box. The caller of any method that writes must hold the lock of
// the state directory. The methods that a running box uses are safe for concurrent use.
type Dir struct {
	cfg           Config
	fs            vfs.FS // carries the migration's writes, so that a test can interrupt each
	realFreeSpace func(dir string) (int64, error)
	wipeFileSize  int64

	// renameMu serializes the renames and removals of the mover and the chunk store.
	renameMu sync.Mutex

	mu            sync.Mutex // guards the fields below
	borrowedBytes int64      // disk space that the migration will give back
	wipeFiles     []string   // paths of the reserved files that have yet to be overwritten
	percent       int
	lastErr       error
}

// New returns the data directory of a state directory. It does not access the disk.
func New(cfg Config) *Dir {
	if cfg.Driver == nil {
		cfg.Driver = fscrypt.Kernel{}
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Dir{cfg: cfg, fs: vfs.OS{}, realFreeSpace: vfs.FreeSpace, wipeFileSize: 64 << 20}
}

// outside and inside return the paths that a file has before and after its migration.
func (d *Dir) outside(name string) string { return filepath.Join(d.cfg.StateDir, name) }
func (d *Dir) inside(name string) string {
	return filepath.Join(d.cfg.StateDir, statedir.EncryptedDir, name)
}

func (d *Dir) hasEncryptedDir() bool { return statedir.DataDir(d.cfg.StateDir) != d.cfg.StateDir }

// Unlock makes the data accessible. It returns [fscrypt.ErrWrongKey] for any other key, even if the
// directory is already unlocked.
func (d *Dir) Unlock(key fscrypt.Key) error { return d.cfg.Driver.Unlock(d.inside(""), key) }

// Lock makes the data inaccessible, as a restart of the machine does. The box must be stopped.
func (d *Dir) Lock() error { return d.cfg.Driver.Lock(d.inside("")) }

// Stage reads the stage from the disk. After an error, the stage is [Locked].
func (d *Dir) Stage() (Stage, error) {
	if !d.hasEncryptedDir() {
		return Unencrypted, nil
	}
	locked, err := d.cfg.Driver.IsLocked(d.inside(""))
	switch {
	case errors.Is(err, fscrypt.ErrNotEncrypted):
		return Unencrypted, nil
	case err != nil || locked:
		return Locked, err
	case d.hasPlaintext():
		return Moving, nil
	}
	switch step := d.readStep(); {
	case step == stepDone, step == stepReserve && !d.cfg.WipeFreeSpace:
		return Done, nil
	case step == stepWipe:
		return Wiping, nil
	case step == stepReserve:
		return WipePending, nil
	}
	return Moving, nil
}

func (d *Dir) readStep() string {
	b, _ := atomicfile.Read(d.inside(statedir.EncryptionStepFile), 64) // an error means stepMove
	return string(b)
}

func (d *Dir) writeStep(step string) error {
	return d.replaceFile(d.inside(statedir.EncryptionStepFile), []byte(step))
}

// Open cleans up after an interrupted migration, and returns the path of the circle's data. If the
// directory is locked, Open changes nothing and returns [ErrLocked].
func (d *Dir) Open() (path string, err error) {
	stage, err := d.Stage()
	if err == nil && stage == Unencrypted && d.hasEncryptedDir() {
		err = d.unpackBackup()
	}
	if err != nil || stage == Locked {
		return "", fmt.Errorf("open %s: %w", d.inside(""), cmp.Or(err, ErrLocked))
	}
	// Leftovers must go before the box starts, or it might purge deleted files to regain space.
	err = os.RemoveAll(d.outside(statedir.EncryptedStagingDir))
	if stage == Wiping {
		err = errors.Join(err, d.loadWipeFiles())
	} else {
		err = errors.Join(err, os.RemoveAll(d.outside(statedir.WipeDir)))
	}
	if stage == Moving {
		err = errors.Join(err, d.clearOriginals())
	}
	if err != nil { // the data itself is usable
		d.cfg.Logger.Warn("cannot clean up after encryption", "err", err)
	}
	return statedir.DataDir(d.cfg.StateDir), nil
}

// Run does the background work of an open directory, and retries after errors. It returns nil when
// no work is left or ctx is done, and [ErrRestartNeeded] when [Dir.ReserveFreeSpace] is due.
func (d *Dir) Run(ctx context.Context) error {
	if stage, _ := d.Stage(); stage == WipePending {
		// ReserveFreeSpace has just failed. Asking again at once would restart the box in a loop.
		d.setError(errors.New("cannot reserve the free space for wiping"))
		_ = sleep.For(ctx, 24*time.Hour) // the loop checks ctx
	}
	for ctx.Err() == nil {
		stage, err := d.Stage()
		switch {
		case stage == Moving:
			err = d.moveFiles(ctx)
		case stage == WipePending:
			return ErrRestartNeeded
		case stage == Wiping:
			err = d.finishWipe(ctx)
		case err == nil:
			return nil
		}
		if d.setError(err); err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("cannot finish encrypting, will retry", "err", err)
			_ = sleep.For(ctx, retryDelay) // the loop checks ctx
		}
	}
	return nil
}

// Progress returns how far [Dir.Run] is in the current stage, and the error of its last attempt.
func (d *Dir) Progress() (percent int, lastErr error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.percent, d.lastErr
}

func (d *Dir) setError(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastErr = err
}

func (d *Dir) setPercent(percent int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.percent = percent
}
