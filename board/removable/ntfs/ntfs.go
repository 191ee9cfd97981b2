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
	rootDirRecord   = 5
	firstUserRecord = 24 // those before are the file system's own
	// maxCachedEntries bounds the names whose records are remembered.
	maxCachedEntries = 100_000
)

// Attributes of a file whose bytes are not on the disk as they are ([MS-FSCC] 2.6).
const (
	attrSparse, attrReparsePoint = 0x200, 0x400 // both: packed by Windows itself, or a stand-in for a file in a cloud
	attrStoredRemotely           = 0x1000 | 0x40000 | 0x400000
	attrEncrypted                = 0x4000
)

// ErrCorrupt says that the disk has something that NTFS cannot have.
var ErrCorrupt = errors.New("ntfs: damaged")

// Volume is one that is open. It is safe for concurrent use.
type Volume struct {
	mu               sync.Mutex // guards all
	device           *errorRecordingDevice
	ntfs             *parser.NTFSContext
	dirCache         map[string]map[string]*fileInfo // by path and name
	numCachedEntries int
}

// errorRecordingDevice remembers an error of the disk: the parser passes over what it cannot read, and fills it with zeros.
type errorRecordingDevice struct {
	*os.File
	err error
}

func (d *errorRecordingDevice) ReadAt(b []byte, off int64) (int, error) {
	n, err := d.File.ReadAt(b, off)
	if err == io.EOF {
		err = ErrCorrupt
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
	v := &Volume{device: &errorRecordingDevice{File: f}, dirCache: map[string]map[string]*fileInfo{}}
	err = v.withParser(func() error {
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

// withParser calls the parser; what it met on the way is an error.
func (v *Volume) withParser(fn func() error) (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrCorrupt, p)
		} else if v.device.err != nil {
			err = v.device.err
		}
	}()
	v.device.err = nil
	return fn()
}

// ReadDir lists a folder by name, "." for the top. With an error it returns what could be read.
func (v *Volume) ReadDir(name string) (entries []fs.DirEntry, _ error) {
	err := v.withParser(func() error {
		delete(v.dirCache, path.Clean(name)) // so that what cannot be read is told
		all, err := v.cachedDirEntries(path.Clean(name))
		for _, i := range all {
			entries = append(entries, fs.FileInfoToDirEntry(i))
		}
		return err
	})
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

func (v *Volume) lookup(name string) (*fileInfo, error) {
	if name == "." || name == "/" {
		return &fileInfo{name: ".", mftRecord: rootDirRecord, isDir: true}, nil
	}
	all, err := v.cachedDirEntries(path.Dir(name))
	if i := all[path.Base(name)]; i != nil {
		v.device.err = nil // of its neighbours
		return i, nil
	}
	return nil, errors.Join(err, fs.ErrNotExist)
}

func (v *Volume) cachedDirEntries(name string) (map[string]*fileInfo, error) {
	if all, ok := v.dirCache[name]; ok {
		return all, nil
	}
	dir, err := v.lookup(name)
	if err != nil {
		return nil, err
	}
	all, err := v.readDirRecord(dir.mftRecord)
	if v.numCachedEntries += len(all); v.numCachedEntries > maxCachedEntries {
		v.dirCache, v.numCachedEntries = map[string]map[string]*fileInfo{}, len(all)
	}
	v.dirCache[name] = all
	return all, err
}

// maxIndexBytes bounds the index of one folder, in bytes: that of some 300,000 names.
const maxIndexBytes = 64 << 20

// readDirRecord goes by the records of the files: an index may still name what was removed or moved.
func (v *Volume) readDirRecord(dirRecord int64) (all map[string]*fileInfo, err error) {
	dir, err := v.ntfs.GetMFT(dirRecord)
	if err != nil {
		return nil, err
	}
	for _, a := range dir.EnumerateAttributes(v.ntfs) {
		if a.Type().Value == parser.ATTR_TYPE_INDEX_ALLOCATION && a.DataSize() > maxIndexBytes {
			return nil, ErrCorrupt
		}
	}
	all = map[string]*fileInfo{}
	for _, indexEntry := range dir.Dir(v.ntfs) {
		record := int64(indexEntry.MftReference())
		if record < firstUserRecord {
			continue
		}
		e, recordErr := v.ntfs.GetMFT(record)
		if recordErr != nil {
			err = fmt.Errorf("%w: %w", ErrCorrupt, recordErr)
		} else if i := v.fileInfoOf(e, dirRecord); i != nil {
			i.mftRecord, all[i.name] = record, i
		}
	}
	return all, err
}

// fileInfoOf returns nil for what is not in the folder.
func (v *Volume) fileInfoOf(e *parser.MFT_ENTRY, dirRecord int64) *fileInfo {
	i := &fileInfo{isDir: e.Flags().IsSet("DIRECTORY")}
	for _, n := range e.FileName(v.ntfs) {
		if int64(n.MftReference()) == dirRecord && n.NameType().Name != "DOS" {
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
	f := &openFile{}
	err := v.withParser(func() (err error) {
		if f.info, err = v.lookup(path.Clean(name)); err != nil || f.info.isDir {
			f.SectionReader = io.NewSectionReader(nil, 0, 0)
			return err
		}
		if a := f.info.attributes; a&(attrStoredRemotely|attrEncrypted) != 0 || a&(attrSparse|attrReparsePoint) == attrSparse|attrReparsePoint {
			return fs.ErrPermission
		}
		e, err := v.ntfs.GetMFT(f.info.mftRecord)
		if err != nil {
			return err
		}
		data, err := parser.OpenStream(v.ntfs, e, parser.ATTR_TYPE_DATA, parser.WILDCARD_STREAM_ID, "")
		f.SectionReader = io.NewSectionReader(contentReader{v, data}, 0, f.info.size)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

type contentReader struct {
	volume *Volume
	data   io.ReaderAt
}

// ReadAt is asked only for what the file has.
func (s contentReader) ReadAt(b []byte, off int64) (int, error) {
	err := s.volume.withParser(func() error {
		for done := 0; done < len(b); {
			n, err := s.data.ReadAt(b[done:], off+int64(done))
			if done += n; n == 0 || err != nil && err != io.EOF {
				return ErrCorrupt
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

type openFile struct {
	*io.SectionReader
	info *fileInfo
}

func (f *openFile) Stat() (fs.FileInfo, error) { return f.info, nil }
func (f *openFile) Close() error               { return nil }

type fileInfo struct {
	name            string
	mftRecord, size int64
	attributes      uint64
	modified        time.Time
	isDir           bool
}

func (i *fileInfo) Name() string       { return i.name }
func (i *fileInfo) Size() int64        { return i.size }
func (i *fileInfo) ModTime() time.Time { return i.modified }
func (i *fileInfo) IsDir() bool        { return i.isDir }
func (i *fileInfo) Sys() any           { return nil }

func (i *fileInfo) Mode() fs.FileMode {
	if i.isDir {
		return fs.ModeDir
	}
	return 0
}
