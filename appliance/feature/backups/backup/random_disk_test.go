//go:build long

package backup

import (
	"context"
	"io/fs"
	"os"
	"path"
	"sync"
	"syscall"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

const simulatedDir = "/backup"

// badDisk adds read errors to a simulated disk. As with a bad sector on Linux, the file opens, read(2)
// returns EIO, and the error follows a renamed file. A new file gets other sectors.
type badDisk struct {
	*vfstest.Disk

	mu sync.Mutex
	// failures has the number of reads of a file that still fail. It is negative if all of them do.
	failures map[string]int
}

// clone returns a copy with only the lasting read errors.
func (d *badDisk) clone() *badDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &badDisk{Disk: d.Clone(1), failures: map[string]int{}}
	for name, n := range d.failures {
		if n < 0 {
			c.failures[name] = n
		}
	}
	return c
}

func (d *badDisk) failReads(name string, count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failures[name] >= 0 {
		d.failures[name] = count
	}
}

func (d *badDisk) moveFailures(from, to string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failures[to] = d.failures[from]
	delete(d.failures, from)
}

func (d *badDisk) OpenFile(name string, flag int) (vfs.File, error) {
	f, err := d.Disk.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if flag&os.O_CREATE != 0 {
		delete(d.failures, name)
	}
	if d.failures[name] == 0 {
		return f, nil
	}
	if d.failures[name] > 0 {
		d.failures[name]--
	}
	return unreadableFile{f, name}, nil
}

func (d *badDisk) Rename(from, to string) error {
	err := d.Disk.Rename(from, to)
	if err == nil {
		d.moveFailures(from, to)
	}
	return err
}

// files returns the paths of the headers and the objects, including those that are set aside.
func (d *badDisk) files() (headers, objects []string) {
	list := func(dir string) (paths []string) {
		names, _ := d.ReadDir(dir) // a store may not have been created yet
		for _, name := range names {
			paths = append(paths, path.Join(dir, name))
		}
		return paths
	}
	for _, prefix := range list(simulatedDir + "/objects") {
		objects = append(objects, list(prefix)...)
	}
	return list(simulatedDir + "/snapshots"), objects
}

type unreadableFile struct {
	vfs.File
	name string
}

func (f unreadableFile) ReadAt([]byte, int64) (int, error) {
	return 0, &fs.PathError{Op: "read", Path: f.name, Err: syscall.EIO}
}

// partnerStore is a store as a sender sees it at a partner. Like session.serve in package partner, it
// prunes and scrubs after each commit, and the sender can neither do that nor hand over its keys.
type partnerStore struct{ *store.Dir }

func (p partnerStore) Commit(ctx context.Context, header []byte, live *format.NameSet) error {
	err := p.Dir.Commit(ctx, header, live)
	if err == nil {
		_ = p.Maintain(ctx) // a partner only logs the error
	}
	return err
}
