// Package ntfs reads the disks of Windows, for which the kernels of the images have no driver.
package ntfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"www.velocidex.com/golang/go-ntfs/parser"
)

const (
	rootRecord  = 5
	firstRecord = 24 // those before are the file system's own
	// maxKnown bounds the names whose records are remembered.
	maxKnown = 100_000
)

// Attributes of a file whose bytes are not on the disk as they are ([MS-FSCC] 2.6).
const (
	sparse, reparse = 0x200, 0x400 // both: packed by Windows itself, or a stand-in for a file in a cloud
	elsewhere       = 0x1000 | 0x40000 | 0x400000
	encrypted       = 0x4000
)

// ErrDamaged says that the disk has something that NTFS cannot have.
var ErrDamaged = errors.New("ntfs: damaged")

// Volume is one that is open. It is safe for concurrent use.
type Volume struct {
	mu      sync.Mutex // guards all
	device  *device
	ntfs    *parser.NTFSContext
	folders map[string]map[string]*info // by path and name
	known   int
}

// device remembers an error of the disk: the parser passes over what it cannot read, and fills it with zeros.
type device struct {
	*os.File
	err error
}

func (d *device) ReadAt(b []byte, off int64) (int, error) {
	n, err := d.File.ReadAt(b, off)
	if err == io.EOF {
		err = ErrDamaged
	}
	if err != nil {
		d.err = err
	}
	return n, err
}

// Open opens the volume on a device.
func Open(name string) (*Volume, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	v := &Volume{device: &device{File: f}, folders: map[string]map[string]*info{}}
	err = v.do(func() error {
		paged, err := parser.NewPagedReader(v.device, 4096, 512)
		if err == nil {
			v.ntfs, err = parser.GetNTFSContext(paged, 0)
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return v, nil
}

// Close closes the device.
func (v *Volume) Close() error { return v.device.Close() }

// do calls the parser; what it met on the way is an error.
func (v *Volume) do(fn func() error) (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		} else if v.device.err != nil {
			err = v.device.err
		}
	}()
	v.device.err = nil
	return fn()
}

// ReadDir lists a folder by name, "." for the top. With an error it returns what could be read.
func (v *Volume) ReadDir(name string) (entries []fs.DirEntry, _ error) {
	err := v.do(func() error {
		delete(v.folders, path.Clean(name)) // so that what cannot be read is told
		all, err := v.folder(path.Clean(name))
		for _, i := range all {
			entries = append(entries, fs.FileInfoToDirEntry(i))
		}
		return err
	})
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

func (v *Volume) find(name string) (*info, error) {
	if name == "." || name == "/" {
		return &info{name: ".", record: rootRecord, dir: true}, nil
	}
	all, err := v.folder(path.Dir(name))
	if i := all[path.Base(name)]; i != nil {
		v.device.err = nil // of its neighbours
		return i, nil
	}
	return nil, errors.Join(err, fs.ErrNotExist)
}

func (v *Volume) folder(name string) (map[string]*info, error) {
	if all, ok := v.folders[name]; ok {
		return all, nil
	}
	dir, err := v.find(name)
	if err != nil {
		return nil, err
	}
	all, err := v.list(dir.record)
	if v.known += len(all); v.known > maxKnown {
		v.folders, v.known = map[string]map[string]*info{}, len(all)
	}
	v.folders[name] = all
	return all, err
}

// maxIndex bounds the index of one folder, in bytes: that of some 300,000 names.
const maxIndex = 64 << 20

// list goes by the records of the files: an index may still name what was removed or moved.
func (v *Volume) list(folder int64) (all map[string]*info, err error) {
	dir, err := v.ntfs.GetMFT(folder)
	if err != nil {
		return nil, err
	}
	for _, a := range dir.EnumerateAttributes(v.ntfs) {
		if a.Type().Value == parser.ATTR_TYPE_INDEX_ALLOCATION && a.DataSize() > maxIndex {
			return nil, ErrDamaged
		}
	}
	all = map[string]*info{}
	for _, named := range dir.Dir(v.ntfs) {
		record := int64(named.MftReference())
		if record < firstRecord {
			continue
		}
		e, bad := v.ntfs.GetMFT(record)
		if bad != nil {
			err = fmt.Errorf("%w: %w", ErrDamaged, bad)
		} else if i := v.describe(e, folder); i != nil {
			i.record, all[i.name] = record, i
		}
	}
	return all, err
}

// describe returns nil for what is not in the folder.
func (v *Volume) describe(e *parser.MFT_ENTRY, folder int64) *info {
	i := &info{dir: e.Flags().IsSet("DIRECTORY")}
	for _, n := range e.FileName(v.ntfs) {
		if int64(n.MftReference()) == folder && n.NameType().Name != "DOS" {
			i.name = n.Name()
		}
	}
	if !e.Flags().IsSet("ALLOCATED") || strings.Trim(i.name, ".") == "" || strings.Contains(i.name, "/") {
		return nil
	}
	if s, err := e.StandardInformation(v.ntfs); err == nil {
		i.modified, i.attributes = s.File_altered_time().Time, s.Flags().Value
	}
	for _, a := range e.EnumerateAttributes(v.ntfs) {
		if a.Type().Value == parser.ATTR_TYPE_DATA && a.Name() == "" && (a.IsResident() || a.Runlist_vcn_start() == 0) {
			i.size = max(0, a.DataSize())
		}
	}
	return i
}

// Open opens a file or folder. A file is an io.ReaderAt; one that is encrypted, or kept elsewhere, is fs.ErrPermission.
func (v *Volume) Open(name string) (fs.File, error) {
	f := &file{}
	err := v.do(func() (err error) {
		if f.info, err = v.find(path.Clean(name)); err != nil || f.info.dir {
			f.SectionReader = io.NewSectionReader(nil, 0, 0)
			return err
		}
		if a := f.info.attributes; a&(elsewhere|encrypted) != 0 || a&(sparse|reparse) == sparse|reparse {
			return fs.ErrPermission
		}
		e, err := v.ntfs.GetMFT(f.info.record)
		if err != nil {
			return err
		}
		data, err := parser.OpenStream(v.ntfs, e, parser.ATTR_TYPE_DATA, parser.WILDCARD_STREAM_ID, "")
		f.SectionReader = io.NewSectionReader(stream{v, data}, 0, f.info.size)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

type stream struct {
	v    *Volume
	data io.ReaderAt
}

// ReadAt is asked only for what the file has.
func (s stream) ReadAt(b []byte, off int64) (int, error) {
	err := s.v.do(func() error {
		for done := 0; done < len(b); {
			n, err := s.data.ReadAt(b[done:], off+int64(done))
			if done += n; n == 0 || err != nil && err != io.EOF {
				return ErrDamaged
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

type file struct {
	*io.SectionReader
	info *info
}

func (f *file) Stat() (fs.FileInfo, error) { return f.info, nil }
func (f *file) Close() error               { return nil }

type info struct {
	name         string
	record, size int64
	attributes   uint64
	modified     time.Time
	dir          bool
}

func (i *info) Name() string       { return i.name }
func (i *info) Size() int64        { return i.size }
func (i *info) ModTime() time.Time { return i.modified }
func (i *info) IsDir() bool        { return i.dir }
func (i *info) Sys() any           { return nil }

func (i *info) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir
	}
	return 0
}
