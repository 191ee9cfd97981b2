package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"redhen/board/disk/fscrypt"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

// minFreeBytes is the space that the migration always leaves free. It is half of what a box with a
// full disk keeps in reserve, so that such a box can still migrate.
const minFreeBytes = 32 << 20

// circleEntries returns the names of the entries of dir that belong in the encrypted directory.
func circleEntries(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	kinds := statedir.FileKinds()
	for _, e := range entries {
		// mutant: leave the box key outside the encrypted directory
		if slices.ContainsFunc(kinds, func(k statedir.FileKind) bool {
			top, _, _ := strings.Cut(k.PathPattern, "/")
			matches, _ := filepath.Match(top, strings.TrimSuffix(e.Name(), statedir.SuffixNew)) // all patterns are valid
			return matches && k.IsEncrypted()
		}) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// movesInBackground reports whether a directory holds chunks or an archive.
func movesInBackground(name string) bool {
	return filepath.Dir(name) == statedir.ChunksDir || strings.HasPrefix(name, statedir.PreResetDirPrefix)
}

// inventory lists what has yet to be migrated, by paths relative to the state directory.
type inventory struct {
	files, dirs    []string // what Encrypt copies; a directory precedes its children
	fileBytes      int64
	backgroundDirs []string // what Run moves
}

func (d *Dir) takeInventory() (inv inventory, err error) {
	var root syscall.Stat_t
	names, err := circleEntries(d.cfg.StateDir)
	if err = cmp.Or(err, syscall.Stat(d.cfg.StateDir, &root)); err != nil {
		return inv, err
	}
	visit := func(path string, info fs.FileInfo, err error) error {
		name, _ := filepath.Rel(d.cfg.StateDir, path) // path is below the state directory
		switch {
		case err != nil:
			return ignoreNotExist(err) // a running box removes files
		case info.Mode().IsRegular():
			inv.files, inv.fileBytes = append(inv.files, name), inv.fileBytes+info.Size()
		case !info.IsDir() || info.Sys().(*syscall.Stat_t).Dev != root.Dev:
			return fmt.Errorf("%w: %s", ErrSpansDisks, name)
		case movesInBackground(name):
			inv.backgroundDirs = append(inv.backgroundDirs, name)
			return fs.SkipDir
		default:
			inv.dirs = append(inv.dirs, name)
		}
		return nil
	}
	for _, name := range names {
		// Unlike filepath.Walk, WalkDir does not list the large directories that are skipped.
		err = cmp.Or(err, filepath.WalkDir(d.outside(name), func(path string, _ fs.DirEntry, err error) error {
			info, statErr := os.Lstat(path)
			return visit(path, info, cmp.Or(err, statErr))
		}))
	}
	return inv, err
}

// CheckSupport returns nil if the directory can be encrypted, and otherwise [ErrSpansDisks] or an
// error of package fscrypt. It writes to the disk.
func (d *Dir) CheckSupport() error {
	_, err := d.takeInventory()
	return cmp.Or(err, fscrypt.CheckSupport(d.cfg.Driver, d.outside(statedir.EncryptedStagingDir)))
}

// CheckSpace returns [ErrNoSpace] if the disk has no room for the copy that [Dir.Encrypt] makes.
func (d *Dir) CheckSpace() error {
	inv, err := d.takeInventory()
	return cmp.Or(err, d.requireSpace(inv.fileBytes+minFreeBytes))
}

func (d *Dir) requireSpace(bytes int64) error {
	free, err := d.realFreeSpace(d.cfg.StateDir)
	if err == nil && free < bytes {
		return fmt.Errorf("%w: %d MiB more are needed", ErrNoSpace, (bytes-free)>>20+1)
	}
	return err
}

// Encrypt stores key as the clear key, and migrates everything but chunks and archives. It does
// nothing if the directory is already encrypted. The box must be stopped, and can be opened as usual
// after an error.
func (d *Dir) Encrypt(ctx context.Context, key fscrypt.Key, progress func(percent int)) error {
	if path, err := d.Open(); err != nil || path != d.cfg.StateDir {
		return err
	}
	staging := d.outside(statedir.EncryptedStagingDir)
	err := inOrder(
		d.CheckSpace,
		func() error { return d.fs.MkdirAll(staging) },
		func() error { return d.cfg.Driver.Encrypt(staging, key) },
		func() error { return clearkey.Write(d.cfg.StateDir, key) },
		func() error { return d.copyToStaging(ctx, staging, progress) },
		func() error { return d.fs.Rename(staging, d.inside("")) },
		d.clearOriginals,
	)
	if err != nil {
		return fmt.Errorf("encrypt state directory: %w", errors.Join(err, os.RemoveAll(staging)))
	}
	return nil
}

func (d *Dir) copyToStaging(ctx context.Context, staging string, progress func(percent int)) error {
	inv, err := d.takeInventory()
	var copied int64
	return inOrder(
		func() error { return err },
		forEach(inv.dirs, func(name string) error { return d.fs.MkdirAll(filepath.Join(staging, name)) }),
		forEach(inv.files, func(name string) error {
			progress(int(100 * copied / max(inv.fileBytes, 1)))
			copied += fileSize(d.outside(name))
			return d.copyFile(ctx, d.outside(name), filepath.Join(staging, name))
		}),
		forEach(inv.dirs, func(name string) error { return d.fs.SyncDir(filepath.Join(staging, name)) }),
		func() error {
			return d.replaceFile(filepath.Join(staging, statedir.EncryptionStepFile), []byte(stepEraseOriginals))
		},
	)
}

// clearOriginals erases the files that Encrypt has copied. Files that appear in their place later
// come from an older release or from a backup. Those are archived, and never replace current data.
func (d *Dir) clearOriginals() error {
	inv, err := d.takeInventory()
	archive := newArchiveName()
	dispose := func(name string) error { return d.rename(d.outside(name), d.outside(filepath.Join(archive, name))) }
	if d.readStep() == stepEraseOriginals {
		dispose = func(name string) error { return d.eraseFile(d.outside(name)) }
	} else if err == nil {
		err = d.writeStep(stepMove) // new plaintext needs a new wipe
	}
	slices.Reverse(inv.dirs)
	return inOrder(
		func() error { return cmp.Or(err, d.fs.SyncDir(d.cfg.StateDir)) }, // makes the commit durable
		forEach(inv.files, dispose),
		forEach(inv.dirs, func(name string) error {
			return cmp.Or(d.fs.SyncDir(d.outside(name)), d.removeIfEmpty(d.outside(name)))
		}),
		func() error { return d.fs.SyncDir(d.cfg.StateDir) },
		func() error { return d.writeStep(stepMove) },
	)
}

func newArchiveName() string {
	return statedir.PreResetDirPrefix + time.Now().UTC().Format("2006-01-02-150405.000000")
}

// unpackBackup handles a file-by-file copy of an unlocked box, in which [statedir.EncryptedDir] is an
// ordinary directory. It restores the unencrypted layout, from which the box can migrate again.
func (d *Dir) unpackBackup() error {
	names, err := circleEntries(d.inside(""))
	if err != nil || len(names) == 0 && !exists(d.outside(statedir.KeyFile)) {
		return cmp.Or(err, errors.New("directory has neither an encryption policy nor readable files"))
	}
	archive := d.outside(newArchiveName())
	return inOrder(
		forEach(names, func(name string) error { return d.unpackEntry(name, archive) }),
		func() error { return d.removeIfEmpty(d.inside("")) },
		func() error { return d.renameIfExists(d.inside(""), filepath.Join(archive, statedir.EncryptedDir)) },
	)
}

// unpackEntry moves an entry out of the encrypted directory, and archives what is in its way. Chunk
// directories are merged, because the backup may have been made during the migration.
func (d *Dir) unpackEntry(name, archive string) error {
	children, err := d.fs.ReadDir(d.inside(name))
	if err == nil && strings.HasPrefix(name, statedir.ChunksDir) && exists(d.outside(name)) {
		return inOrder(
			forEach(children, func(child string) error { return d.unpackEntry(filepath.Join(name, child), archive) }),
			func() error { return d.fs.Remove(d.inside(name)) },
		)
	}
	if err := d.renameIfExists(d.outside(name), filepath.Join(archive, name)); err != nil {
		return err
	}
	return d.rename(d.inside(name), d.outside(name))
}
