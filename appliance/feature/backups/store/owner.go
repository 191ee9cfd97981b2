package store

import (
	"redhen/board/disk"
	"redhen/raftnode/storage/vfs"
)

// Owner is the Linux user as whom a process of root accesses a backup directory. The files then belong
// to that user, and the process can write only where the user can, also on NFS. A nil Owner changes
// nothing.
type Owner struct{ UID, GID int }

// run calls f as the owner.
func (o *Owner) run(f func() error) error {
	if o == nil {
		return f()
	}
	return disk.AccessAs(o.UID, o.GID, f)
}

// callAs returns the results of f, which runs as the owner.
func callAs[T any](o *Owner, f func() (T, error)) (result T, err error) {
	err = o.run(func() (err error) {
		result, err = f()
		return err
	})
	return result, err
}

// ownerFS is a file system that is accessed as an owner. Open files need no rights.
type ownerFS struct {
	fs    vfs.FS
	owner *Owner
}

func (o ownerFS) OpenFile(name string, flag int) (vfs.File, error) {
	return callAs(o.owner, func() (vfs.File, error) { return o.fs.OpenFile(name, flag) })
}

func (o ownerFS) ReadDir(name string) ([]string, error) {
	return callAs(o.owner, func() ([]string, error) { return o.fs.ReadDir(name) })
}

func (o ownerFS) Rename(oldname, newname string) error {
	return o.owner.run(func() error { return o.fs.Rename(oldname, newname) })
}

func (o ownerFS) Remove(name string) error {
	return o.owner.run(func() error { return o.fs.Remove(name) })
}

func (o ownerFS) MkdirAll(name string) error {
	return o.owner.run(func() error { return o.fs.MkdirAll(name) })
}

func (o ownerFS) SyncDir(name string) error {
	return o.owner.run(func() error { return o.fs.SyncDir(name) })
}
