package datadir

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"redhen/appliance/system/reset"
	"redhen/board/disk/fscrypt"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
)

const (
	// moveBatchSize is the number of files that share the syncs of their directories.
	moveBatchSize = 16
	// moveTempName is the name of a copy until it is complete.
	moveTempName = "migrating"
	// eraseSuffix is durably appended to an original before it is overwritten. A power cut can
	// therefore never leave zeros under the name of a chunk.
	eraseSuffix = ".erase"
	// largeFileHeadroom is the space that must stay free while a file larger than a chunk is copied.
	largeFileHeadroom = 256 << 20
)

// staysOutside reports whether a directory is not to be moved. That applies to a pending request for
// a reset, and to archived data that is already encrypted with a key of its own.
func (d *Dir) staysOutside(dir string) bool {
	if filepath.Base(dir) != statedir.EncryptedDir {
		return dir == reset.ArchiveStagingDir
	}
	_, err := d.cfg.Driver.IsLocked(d.outside(dir))
	return !errors.Is(err, fscrypt.ErrNotEncrypted)
}

// hasPlaintext reports whether any file may still have to be migrated.
func (d *Dir) hasPlaintext() bool {
	inv, err := d.takeInventory()
	return err != nil || len(inv.files) > 0 || slices.ContainsFunc(inv.backgroundDirs, d.hasFilesToMove)
}

func (d *Dir) hasFilesToMove(dir string) bool {
	entries, err := os.ReadDir(d.outside(dir))
	return !d.staysOutside(dir) && (ignoreNotExist(err) != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Type().IsRegular() || e.IsDir() && d.hasFilesToMove(filepath.Join(dir, e.Name()))
	}))
}

// moveFiles moves all chunks and archives. A file that cannot be moved does not hold up the others.
func (d *Dir) moveFiles(ctx context.Context) error {
	if err := d.clearOriginals(); err != nil {
		return err
	}
	inv, err := d.takeInventory()
	total := max(len(inv.backgroundDirs), 256) // an earlier run has removed the chunk directories that it finished
	for i, dir := range inv.backgroundDirs {
		d.setPercent(100 * (total - len(inv.backgroundDirs) + i) / total)
		err = cmp.Or(err, d.moveDir(ctx, dir))
	}
	if err = cmp.Or(err, d.removeIfEmpty(d.outside(statedir.ChunksDir))); err != nil {
		return err
	}
	return d.writeStep(stepReserve)
}

func (d *Dir) moveDir(ctx context.Context, dir string) error {
	if ctx.Err() != nil || d.staysOutside(dir) {
		return ctx.Err()
	}
	entries, err := os.ReadDir(d.outside(dir))
	var files []string
	for _, e := range entries {
		switch name := filepath.Join(dir, e.Name()); {
		case e.IsDir():
			err = cmp.Or(err, d.moveDir(ctx, name))
		case !e.Type().IsRegular():
		case strings.HasSuffix(name, eraseSuffix), isChunkPath(name) && strings.HasSuffix(name, statedir.SuffixNew):
			err = cmp.Or(err, d.eraseRenamed(dir, d.outside(name)))
		default:
			files = append(files, name)
		}
	}
	for batch := range slices.Chunk(files, moveBatchSize) {
		if ctx.Err() == nil {
			err = cmp.Or(err, d.moveBatch(ctx, dir, batch))
		}
	}
	return cmp.Or(err, ctx.Err(), d.removeIfEmpty(d.outside(dir)))
}

// moveBatch moves files of one directory. It touches an original only after the copy is durable.
func (d *Dir) moveBatch(ctx context.Context, dir string, names []string) (err error) {
	defer d.borrow(int64(len(names)) * chunk.MaxSize)()
	if err := d.fs.MkdirAll(d.inside(dir)); err != nil {
		return err
	}
	var copied, toErase []string
	for _, name := range names {
		copyErr := d.copyInside(ctx, name)
		isBeyondRescue := errors.Is(copyErr, syscall.EIO) && dir == filepath.Join(statedir.ChunksDir, statedir.CorruptChunksDir)
		if copyErr == nil || isBeyondRescue {
			copied, toErase = append(copied, d.outside(name)), append(toErase, d.outside(name)+eraseSuffix)
		} else if _, statErr := os.Lstat(d.outside(name)); !errors.Is(statErr, fs.ErrNotExist) { // otherwise the chunk store has removed it
			err = cmp.Or(err, copyErr)
		}
	}
	return cmp.Or(err, inOrder(
		func() error { return d.fs.SyncDir(d.inside(dir)) },
		forEach(copied, func(path string) error { return ignoreNotExist(d.fs.Rename(path, path+eraseSuffix)) }),
		func() error { return d.eraseRenamed(dir, toErase...) },
	))
}

// eraseRenamed erases originals in dir that have lost their proper names.
func (d *Dir) eraseRenamed(dir string, paths ...string) error {
	if err := d.fs.SyncDir(d.outside(dir)); err != nil {
		return ignoreNotExist(err)
	}
	return forEach(paths, d.eraseFile)()
}

// copyInside copies a file to the encrypted directory. A file that is already there is complete and
// at least as good as the original, so it is kept.
func (d *Dir) copyInside(ctx context.Context, name string) error {
	from, to := d.outside(name), d.inside(name)
	size, headroom := fileSize(from), int64(minFreeBytes)
	if size > chunk.MaxSize {
		headroom = largeFileHeadroom
	}
	if exists(to) {
		return nil
	}
	temp := filepath.Join(filepath.Dir(to), moveTempName)
	defer d.fs.Remove(temp)
	if err := d.requireSpace(size + headroom); err != nil {
		return err
	}
	if err := d.copyFile(ctx, from, temp); err != nil {
		return err
	}
	d.renameMu.Lock()
	defer d.renameMu.Unlock()
	if _, err := os.Lstat(from); err != nil || exists(to) {
		return err // the chunk store has removed or rewritten the chunk in the meantime
	}
	return d.fs.Rename(temp, to)
}
