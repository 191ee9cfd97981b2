package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"redhen/appliance/feature/backups/format"
	"redhen/raftnode/storage/vfs"
)

const (
	objectsDir   = "objects"
	snapshotsDir = "snapshots"
)

// Reader reads a backup directory, and writes nothing. It implements [format.Source].
type Reader struct {
	fs     vfs.FS
	dir    string
	missed missedHeaders // see [Dir.Pin]
}

// OpenReadOnly opens a backup directory, which a [Dir] may have open too. The error wraps
// [format.ErrNoBackup] if dir is not a backup directory.
func OpenReadOnly(dir string) (*Reader, error) { return OpenReadOnlyAs(dir, nil) }

// OpenReadOnlyAs is like [OpenReadOnly], but reads as the owner, which may be nil.
func OpenReadOnlyAs(dir string, owner *Owner) (*Reader, error) {
	r := &Reader{fs: ownerFS{vfs.OS{}, owner}, dir: dir}
	_, err := r.headerNumbers()
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, fmt.Errorf("open %s: %w", dir, format.ErrNoBackup)
	}
	return r, err
}

// Find returns root if it is a backup directory, and otherwise the backup directories up to three
// levels below it.
func Find(root string) (dirs []string) {
	for _, pattern := range []string{".", "*", "*/*", "*/*/*"} {
		matches, _ := fs.Glob(os.DirFS(root), path.Join(pattern, snapshotsDir)) // the pattern is valid
		for _, m := range matches {
			dir := path.Join(root, path.Dir(m))
			if info, err := os.Stat(path.Join(dir, objectsDir)); err == nil && info.IsDir() {
				dirs = append(dirs, dir)
			}
		}
		if pattern == "." && dirs != nil {
			break
		}
	}
	return dirs
}

// Get implements [format.Source]. If the object cannot be read, a version that was set aside will do.
func (r *Reader) Get(ctx context.Context, name format.Name) ([]byte, error) {
	data, err := r.readObject(ctx, name)
	if err != nil {
		return r.fallBack(ctx, name, err)
	}
	return data, nil
}

func (r *Reader) readObject(ctx context.Context, name format.Name) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.readFile(r.objectPath(name), format.MaxObjectSize)
}

// Headers implements [format.Source].
func (r *Reader) Headers(ctx context.Context) (headers [][]byte, _ error) {
	numbers, err := r.headerNumbers()
	if err != nil {
		return nil, err
	}
	var denied []error
	for _, n := range numbers {
		header, err := r.readHeader(n)
		if err != nil {
			r.missed.add(r.headerPath(n))
		}
		if errors.Is(err, fs.ErrPermission) {
			denied = append(denied, err)
		}
		if err == nil || format.IsUnreadable(err) {
			headers = append(headers, header)
		} else if !errors.Is(err, fs.ErrNotExist) { // it may have been pruned meanwhile
			return nil, err
		}
	}
	if len(denied) > 0 && len(denied) == len(headers) { // the directory belongs to another user
		return nil, denied[0]
	}
	return headers, ctx.Err()
}

// readHeader reads a header. One that is set aside counts as missing unless it is intact.
func (r *Reader) readHeader(number int) ([]byte, error) {
	header, err := r.readFile(r.headerPath(number), format.MaxHeaderSize)
	if !errors.Is(err, fs.ErrNotExist) {
		return header, err
	}
	header, asideErr := r.readFile(withSlot(r.headerPath(number), 1), format.MaxHeaderSize)
	if asideErr != nil {
		return nil, err
	}
	return header, nil
}

// headerNumbers returns the numbers of the header files in ascending order, also of those set aside.
func (r *Reader) headerNumbers() (numbers []int, _ error) {
	files, err := r.fs.ReadDir(path.Join(r.dir, snapshotsDir))
	for _, file := range files {
		file = strings.TrimSuffix(file, withSlot("", 1))
		if n, err := strconv.ParseUint(file, 10, 31); err == nil && len(file) == 8 {
			numbers = append(numbers, int(n))
		}
	}
	return slices.Compact(numbers), err
}

func (r *Reader) headerPath(number int) string {
	return path.Join(r.dir, snapshotsDir, fmt.Sprintf("%08d", number))
}

func (r *Reader) prefixDir(prefix byte) string {
	return path.Join(r.dir, objectsDir, fmt.Sprintf("%02x", prefix))
}

func (r *Reader) objectPath(name format.Name) string {
	s := name.String()
	return path.Join(r.dir, objectsDir, s[:2], s)
}

// readFile returns at most limit bytes from a file that ends with their checksum.
func (r *Reader) readFile(file string, limit int64) ([]byte, error) {
	f, err := r.fs.OpenFile(file, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, limit+crc32.Size))
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return nil, err
	}
	name, _, _ := strings.Cut(path.Base(file), ".") // a file that is set aside keeps its checksum
	data, ok := cutChecksum(name, b)
	if !ok || size > int64(len(b)) {
		return nil, fmt.Errorf("read %s: %w", file, format.ErrDamaged)
	}
	return data, nil
}

// isDamaged reports whether a read failed because of the checksum or an unreadable sector.
func isDamaged(err error) bool {
	return errors.Is(err, format.ErrDamaged) || errors.Is(err, syscall.EIO)
}

// checksum returns the CRC-32C of name and data. The name is included to detect swapped files.
func checksum(name string, data []byte) []byte {
	table := crc32.MakeTable(crc32.Castagnoli)
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum([]byte(name), table), table, data))
}

// cutChecksum returns b without its checksum, and reports whether the checksum is correct.
func cutChecksum(name string, b []byte) ([]byte, bool) {
	n := max(0, len(b)-crc32.Size)
	return b[:n:n], string(b[n:]) == string(checksum(name, b[:n]))
}
