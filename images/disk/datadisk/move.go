package datadisk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"redhen/board/disk/fscrypt"
)

// DirSize returns the total size of the regular files that [CopyDir] copies from dir, in bytes.
func DirSize(dir string) (bytes int64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && isSkipped(dir, path) {
			return fs.SkipDir
		}
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		st, err := d.Info()
		if err == nil {
			bytes += st.Size()
		}
		return err
	})
	return bytes, err
}

// CopyDir recursively copies the directory from to a new directory to, and returns when everything
// is synced to disk. It first removes whatever an interrupted copy left behind. The directory to
// appears only when the copy is complete. The function progress receives the number of bytes copied
// so far. CopyDir fails instead of overwriting to if a marker file says that a box with another SD
// card has taken over that directory in the meantime.
//
// Encrypted data stays encrypted with the same key, which must be in from as the clear key.
func CopyDir(from, to string, progress func(bytes int64)) error {
	if _, err := os.Stat(to + adoptedMarkerSuffix); err == nil {
		return errors.New("copy data: a box with another card has adopted this disk")
	}
	tempDir := to + ".part"
	for _, leftover := range []string{tempDir, to} {
		if err := EraseStateDir(leftover); err != nil { // it may contain the clear key
			return fmt.Errorf("copy data: %w", err)
		}
	}
	keys, err := unlockForCopy(from)
	if err != nil {
		return fmt.Errorf("copy data: %w", err)
	}
	c := dirCopier{stateDir: from, keys: keys, onProgress: progress, buf: make([]byte, 1<<20)}
	if err := c.copyDir(from, tempDir); err != nil {
		return fmt.Errorf("copy data: %w", err)
	}
	if err := copyClearKey(from, tempDir); err != nil {
		return fmt.Errorf("copy data: %w", err)
	}
	if err := os.Rename(tempDir, to); err != nil {
		return fmt.Errorf("copy data: %w", err)
	}
	return syncDir(filepath.Dir(to))
}

// dirCopier holds the state of one [CopyDir] call.
type dirCopier struct {
	stateDir    string
	keys        map[string]fscrypt.Key // by the path of each encrypted source directory
	bytesCopied int64
	onProgress  func(int64)
	buf         []byte
}

// copyDir copies a directory recursively. It skips sockets, because they are created again at every
// start.
func (c *dirCopier) copyDir(from, to string) error {
	st, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, st.Mode().Perm()); err != nil {
		return err
	}
	if key, ok := c.keys[from]; ok {
		if err := (fscrypt.Kernel{}).Encrypt(to, key); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch src, dst := filepath.Join(from, e.Name()), filepath.Join(to, e.Name()); {
		case isSkipped(c.stateDir, src):
		case e.IsDir():
			err = c.copyDir(src, dst)
		case e.Type().IsRegular():
			err = c.copyFile(src, dst)
		case e.Type()&fs.ModeSocket == 0:
			err = fmt.Errorf("%s is neither a file nor a folder", src)
		}
		if err != nil {
			return err
		}
	}
	if err := os.Chtimes(to, st.ModTime(), st.ModTime()); err != nil {
		return err
	}
	return syncDir(to)
}

func (c *dirCopier) copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	st, err := in.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, st.Mode().Perm())
	if err != nil {
		return err
	}
	n, err := io.CopyBuffer(struct{ io.Writer }{out}, c.progressReader(in), c.buf)
	if err == nil && n != st.Size() {
		err = fmt.Errorf("%s has %d bytes, and %d were read", from, st.Size(), n)
	}
	return errors.Join(err, out.Sync(), out.Close(), os.Chtimes(to, st.ModTime(), st.ModTime()))
}

// progressReader returns a reader that reads from r and reports the progress of the copy.
func (c *dirCopier) progressReader(r io.Reader) io.Reader {
	return readerFunc(func(b []byte) (int, error) {
		n, err := r.Read(b)
		c.bytesCopied += int64(n)
		c.onProgress(c.bytesCopied)
		return n, err
	})
}

type readerFunc func([]byte) (int, error)

// Read implements [io.Reader].
func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
