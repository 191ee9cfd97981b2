package datadisk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/provision/statedir"
)

// errMismatch means that a disk has returned other data than was written to it.
var errMismatch = errors.New("the copy differs from the original")

// chunkPath matches the path of a chunk, or of an object in a partner's backup. Neither changes once it
// has its size, so it can be copied while the box runs.
var chunkPath = regexp.MustCompile(`(^|/)(` + statedir.ChunksDir + `|` + statedir.PartnerBackupsDir + `/[^/]+/objects)/[0-9a-f]{2}/[0-9a-f]+$`)

// copier makes one directory tree a verified copy of another. It resumes an interrupted copy.
//
// It copies all files before it verifies any, because a counterfeit disk returns recent writes and
// loses earlier ones.
type copier struct {
	from, to string
	keys     map[string]fscrypt.Key // by the path of each encrypted source directory
	isLive   bool                   // the source is in use, so only its chunks are copied
	meter    *Meter
	proceed  func() error // is called before each step; an error stops the copy

	batches  []batch
	buffers  [2][]byte
	isResume bool // the meter has counted nothing yet, so finished work counts as progress
}

// batch is a directory in which files are left to copy or verify. Paths are relative.
type batch struct {
	dir   string
	files []string // nil if there are more than maxRememberedFiles
}

// maxRememberedFiles limits the memory of a copier. A batch with more files is listed again.
const maxRememberedFiles = 256

// copyStage says how far the copy of one file is. The copy's own metadata records it, so that it
// survives a power cut.
type copyStage int64

const (
	stageMissing  copyStage = iota
	stageCopied             // synced; has the size and the modification time of the original
	stageVerified           // also has the permissions of the original
)

func (c *copier) run() error {
	c.batches, c.buffers = nil, [2][]byte{make([]byte, 1<<20), make([]byte, 1<<20)}
	c.isResume = c.isLive && c.meter.isEmpty()
	if err := c.plan("."); err != nil {
		return err
	}
	for _, pass := range []func(files []string) error{c.copyFiles, c.verifyFiles} {
		for _, b := range c.batches {
			var err error
			if b.files == nil {
				b.files, _, err = c.list(b.dir)
			}
			if err = cmp.Or(err, pass(b.files)); err != nil {
				return err
			}
		}
	}
	return disk.SyncFileSystem(c.to)
}

// list returns the files to copy in a source directory, and its subdirectories. It skips sockets,
// because they are created again at every start.
func (c *copier) list(dir string) (files, subdirs []string, err error) {
	entries, err := os.ReadDir(filepath.Join(c.from, dir))
	for _, e := range entries {
		switch name := filepath.Join(dir, e.Name()); {
		case isSkipped(name):
		case e.IsDir():
			subdirs = append(subdirs, name)
		case e.Type().IsRegular():
			if (!c.isLive || chunkPath.MatchString(name)) && !c.isUnreadableQuarantine(name) {
				files = append(files, name)
			}
		case e.Type()&fs.ModeSocket == 0:
			return nil, nil, fmt.Errorf("%s is neither a file nor a folder", filepath.Join(c.from, name))
		}
	}
	return files, subdirs, c.ignoreDeleted(err)
}

// isUnreadableQuarantine reports whether a file is a corrupt chunk that the box has set aside and
// that cannot be read. Such a file must not keep a box from leaving a failing disk.
func (c *copier) isUnreadableQuarantine(name string) bool {
	if filepath.Base(filepath.Dir(name)) != statedir.CorruptChunksDir {
		return false
	}
	_, err := os.ReadFile(filepath.Join(c.from, name))
	return err != nil
}

// ignoreDeleted drops the error for a source file that the running box has just deleted.
func (c *copier) ignoreDeleted(err error) error {
	if c.isLive && errors.Is(err, fs.ErrNotExist) && isWithin(c.from, err) {
		return nil
	}
	return err
}

// plan creates the target directories, removes what they should not hold, and counts the work.
func (c *copier) plan(dir string) error {
	files, subdirs, err := c.list(dir)
	if err = cmp.Or(err, c.proceed()); err != nil {
		return err
	}
	if err := c.prepareDir(dir, files, subdirs); err != nil {
		return err
	}
	var pending []string
	for _, name := range files {
		original, stage, err := c.stageOf(name)
		if err != nil {
			return err
		}
		if original == nil {
			continue
		}
		if c.meter.expect(original.Size() * int64(stageVerified-stage)); c.isResume {
			c.meter.skip(original.Size() * int64(stage))
		}
		if stage != stageVerified {
			pending = append(pending, name)
		}
	}
	if len(pending) > maxRememberedFiles {
		c.batches = append(c.batches, batch{dir: dir})
	} else if len(pending) > 0 {
		c.batches = append(c.batches, batch{dir, pending})
	}
	for _, sub := range subdirs {
		if err := c.plan(sub); err != nil {
			return err
		}
	}
	return nil
}

// prepareDir creates a target directory. Of an earlier copy it keeps only the subdirectories and
// chunks that the source still has, because any other file can change without a trace in its
// metadata. Both lists are sorted.
func (c *copier) prepareDir(dir string, files, subdirs []string) error {
	target := filepath.Join(c.to, dir)
	if err := os.MkdirAll(target, 0o700); err != nil {
		return err
	}
	if key, ok := c.keys[filepath.Join(c.from, dir)]; ok {
		if err := unlockOrEncrypt(target, key); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(target)
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		_, isSubdir := slices.BinarySearch(subdirs, name)
		_, isFile := slices.BinarySearch(files, name)
		if keep := isSubdir && e.IsDir() || isFile && chunkPath.MatchString(name); !keep && err == nil {
			err = os.RemoveAll(filepath.Join(c.to, name))
		}
	}
	return err
}

// stageOf returns a source file and the stage of its copy. The file is nil if the running box has
// just deleted it.
func (c *copier) stageOf(name string) (original fs.FileInfo, stage copyStage, err error) {
	if original, err = os.Lstat(filepath.Join(c.from, name)); err != nil {
		return nil, stageMissing, c.ignoreDeleted(err)
	}
	switch copied, err := os.Lstat(filepath.Join(c.to, name)); {
	case err != nil || copied.Size() != original.Size() || !copied.ModTime().Equal(original.ModTime()):
		return original, stageMissing, nil
	case copied.Mode() != original.Mode():
		return original, stageCopied, nil
	}
	return original, stageVerified, nil
}

// forEach calls do for each of the files whose copy is at the given stage.
func (c *copier) forEach(files []string, at copyStage, do func(name string, original fs.FileInfo) error) error {
	for _, name := range files {
		original, stage, err := c.stageOf(name)
		if err = cmp.Or(err, c.proceed()); err == nil && original != nil && stage == at {
			err = c.ignoreDeleted(do(name, original))
		} else if err == nil && stage < at && !c.isLive {
			err = fmt.Errorf("%s: %w", name, errMismatch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyFiles syncs once for all files, because a hard disk manages only about 30 syncs a second.
func (c *copier) copyFiles(files []string) error {
	written := map[string]fs.FileInfo{}
	err := c.forEach(files, stageMissing, func(name string, original fs.FileInfo) error {
		err := c.copyFile(name, original.Mode().Perm()^0o100) // the flipped bit means "not verified"
		if err == nil {
			written[name] = original
		}
		return err
	})
	if err == nil {
		err = cmp.Or(c.proceed(), disk.SyncFileSystem(c.to))
	}
	for name, original := range written {
		if err == nil {
			err = os.Chtimes(filepath.Join(c.to, name), original.ModTime(), original.ModTime())
		}
	}
	return err
}

func (c *copier) copyFile(name string, perm fs.FileMode) error {
	in, err := os.Open(filepath.Join(c.from, name))
	if err != nil {
		return err
	}
	defer in.Close()
	_ = os.Remove(filepath.Join(c.to, name)) // if an outdated copy stays, O_EXCL reports it
	out, err := os.OpenFile(filepath.Join(c.to, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(io.MultiWriter(out, c.meter), struct{ io.Reader }{in}, c.buffers[0])
	return cmp.Or(err, out.Close())
}

func (c *copier) verifyFiles(files []string) error {
	return c.forEach(files, stageCopied, func(name string, original fs.FileInfo) error {
		if err := c.compare(name); err != nil {
			return err
		}
		return os.Chmod(filepath.Join(c.to, name), original.Mode())
	})
}

// compare reads the copy of a file back from its disk and compares it with the original.
func (c *copier) compare(name string) error {
	original, err := os.Open(filepath.Join(c.from, name))
	if err != nil {
		return err
	}
	defer original.Close()
	copied, err := os.Open(filepath.Join(c.to, name))
	if err != nil {
		return err
	}
	defer copied.Close()
	if err := disk.DropCache(copied); err != nil {
		return err
	}
	for offset := int64(0); ; offset += int64(len(c.buffers[0])) {
		n, originalErr := original.ReadAt(c.buffers[0], offset)
		m, copyErr := copied.ReadAt(c.buffers[1], offset)
		for _, err := range []error{originalErr, copyErr} {
			if err != nil && err != io.EOF {
				return err
			}
		}
		if !bytes.Equal(c.buffers[0][:n], c.buffers[1][:m]) {
			return fmt.Errorf("%s: %w", name, errMismatch)
		}
		if c.meter.Write(c.buffers[0][:n]); originalErr == io.EOF {
			return nil
		}
	}
}

// isWithin reports whether err is about a file in dir.
func isWithin(dir string, err error) bool {
	p, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return false
	}
	name, err := filepath.Rel(dir, p.Path)
	return err == nil && filepath.IsLocal(name)
}
