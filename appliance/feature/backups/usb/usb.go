// Package usb lets a flashed box keep a backup on a USB disk. A disk is mounted only while it is in
// use, so it can be unplugged at any other time. The box writes only below the folder
// redhen-backup, and erases a disk only on request.
package usb

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/i18n"
	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/board/removable/ntfs"
)

// backupsDir is the folder on a disk that has a backup directory for each circle.
const backupsDir = "redhen-backup"

// The errors of this package.
var (
	ErrNotPluggedIn   = i18n.Conflict("backup-disk-not-plugged-in", "backup-usb.not-plugged-in")
	ErrUnplugged      = i18n.Conflict("backup-disk-unplugged", "backup-usb.unplugged") // while it was in use
	ErrUnsupported    = i18n.Conflict("backup-disk-unsupported", "backup-usb.unsupported")
	ErrWriteProtected = i18n.Conflict("backup-disk-write-protected", "backup-usb.write-protected")
	ErrBusy           = i18n.Conflict("backup-disk-busy", "backup-usb.busy")
	ErrTwins          = i18n.Conflict("backup-disk-twins", "backup-usb.twins") // two disks have the same ID
	ErrFailing        = i18n.Conflict("backup-disk-failing", "backup-usb.failing")
)

// Volume is a file system on a plugged-in disk, or a disk without one.
type Volume struct {
	removable.Volume
	Disk disk.Disk // all of which [Disks.Erase] erases
	Plug string    // identifies the volume until it is unplugged

	// Only [Disks.Volumes] sets these. They are zero if the volume cannot be read.
	FreeBytes int64
	Files     []string // some names in the top folder, without hidden ones
	Backups   []string // the backup directories, relative to the top folder
}

// CanWrite reports whether the volume can take a backup without being erased.
func (v Volume) CanWrite() bool {
	return v.IsFileSystemSupported && v.FileSystem.IsWritable() && !v.Disk.ReadOnly
}

// Hardware gives access to disks. [Machine] implements it.
type Hardware interface {
	List() []Volume
	Mount(Volume, removable.MountMode) (dir string, unmount func() error, _ error)
	Format(disk.Disk) error
}

// Disks lists, mounts and erases the disks of a box. It is safe for concurrent use.
type Disks struct {
	hardware Hardware
	turn     sync.Mutex // held while a disk is mounted, unmounted or erased
	mounts   sync.Map   // the *mount of each Volume.Plug; changed only with turn
}

// mount is shared by all users of a volume.
type mount struct {
	dir     string
	mode    removable.MountMode
	unmount func() error
	users   int
}

// NewDisks returns the disks of a box.
func NewDisks(h Hardware) *Disks { return &Disks{hardware: h} }

// Volumes returns the plugged-in volumes with their content. It changes nothing on them, but it
// mounts each for a moment, so a page should not poll it often.
func (d *Disks) Volumes() []Volume {
	d.turn.Lock()
	defer d.turn.Unlock()
	all := d.hardware.List()
	for i := range all {
		v := &all[i]
		if m, ok := d.mounts.Load(v.Plug); ok {
			v.inspect(m.(*mount).dir)
		} else if v.FileSystem == removable.NTFS {
			if files, err := ntfs.Open(path.Join(deviceDir, v.DeviceName)); err == nil {
				v.setFiles(files.ReadDir("."))
				files.Close()
			}
		} else if v.IsFileSystemSupported {
			if dir, unmount, err := d.hardware.Mount(*v, removable.Untouched); err == nil {
				v.inspect(dir)
				_ = unmount() // nothing was written
			}
		}
	}
	return all
}

func (v *Volume) inspect(dir string) {
	usage, _ := disk.UsageOf(dir) // zero after an error
	v.FreeBytes = usage.AvailableBytes
	v.setFiles(os.ReadDir(dir))
	headers, _ := fs.Glob(os.DirFS(dir), backupsDir+"/*/snapshots/"+strings.Repeat("[0-9]", 8))
	for _, header := range headers {
		v.Backups = append(v.Backups, path.Dir(path.Dir(header)))
	}
	v.Backups = slices.Compact(v.Backups)
}

func (v *Volume) setFiles(entries []fs.DirEntry, _ error) {
	const maxFiles = 20
	for _, e := range entries {
		name := strings.ToValidUTF8(e.Name(), "?")
		isHidden := strings.IndexAny(name, ".$") == 0 || name == "lost+found" || name == "System Volume Information"
		if !isHidden && len(v.Files) < maxFiles {
			v.Files = append(v.Files, name)
		}
	}
}

func (d *Disks) find(matches func(Volume) bool) (Volume, error) {
	all := d.hardware.List()
	if at := slices.IndexFunc(all, matches); at >= 0 {
		return all[at], nil
	}
	return Volume{}, ErrNotPluggedIn
}

// VolumeName returns the name of the volume with the given ID, or "" if it is not plugged in.
func (d *Disks) VolumeName(id string) string {
	v, _ := d.find(func(v Volume) bool { return v.ID == id }) // zero after an error
	return v.Name
}

// Mounted is a volume that is in use.
type Mounted struct {
	Path string // of its top folder
	// Close writes everything to the disk, and unmounts it unless it has other users. The error wraps
	// [ErrUnplugged] if the disk has gone, which then also explains any earlier error.
	Close func() error
	plug  string
}

// Mount mounts the volume with the given ID.
func (d *Disks) Mount(id string, writable bool) (*Mounted, error) {
	d.turn.Lock()
	defer d.turn.Unlock()
	v, err := d.find(func(v Volume) bool { return v.ID == id })
	shared, _ := d.mounts.Load(v.Plug)
	m, _ := shared.(*mount)
	switch {
	case err != nil:
	case writable && v.Disk.ReadOnly:
		err = ErrWriteProtected
	case writable && !v.CanWrite() || !v.IsFileSystemSupported || v.FileSystem == removable.NTFS:
		err = ErrUnsupported
	case m == nil:
		m, err = d.mount(v, writable)
	case writable && m.mode != removable.Writable:
		err = ErrBusy
	}
	if err != nil {
		return nil, err
	}
	m.users++
	d.mounts.Store(v.Plug, m)
	return &Mounted{m.dir, sync.OnceValue(func() error { return d.release(v, m) }), v.Plug}, nil
}

func (d *Disks) mount(v Volume, writable bool) (m *mount, err error) {
	m = &mount{mode: removable.ReadOnly}
	if writable {
		m.mode = removable.Writable
	}
	if m.dir, m.unmount, err = d.hardware.Mount(v, m.mode); err != nil && !writable {
		m.dir, m.unmount, err = d.hardware.Mount(v, removable.Untouched) // the journal cannot be replayed
	}
	return m, d.explain(v, err)
}

func (d *Disks) release(v Volume, m *mount) (err error) {
	d.turn.Lock()
	defer d.turn.Unlock()
	if m.users--; m.users == 0 {
		err = m.unmount()
		d.mounts.Delete(v.Plug)
	}
	if !d.isPluggedIn(v) {
		return ErrUnplugged
	}
	return d.explain(v, err)
}

func (d *Disks) isPluggedIn(v Volume) bool {
	_, err := d.find(func(other Volume) bool { return other.Plug == v.Plug })
	return err == nil
}

// explain turns the error of a disk into one for keepers.
func (d *Disks) explain(v Volume, err error) error {
	if err == nil || errors.Is(err, ErrBusy) {
		return err
	}
	time.Sleep(time.Second) // the kernel fails requests before it removes the device
	if !d.isPluggedIn(v) {
		return fmt.Errorf("%w: %v", ErrUnplugged, err)
	}
	return fmt.Errorf("%w: %v", ErrFailing, err)
}

// Erase erases the whole disk that has the volume with the given ID, and returns the ID of the new,
// empty volume. The caller must have asked a keeper.
func (d *Disks) Erase(id string) (newID string, _ error) {
	d.turn.Lock()
	defer d.turn.Unlock()
	v, err := d.find(func(v Volume) bool { return v.ID == id })
	if err != nil {
		return "", err
	} else if v.Disk.ReadOnly {
		return "", ErrWriteProtected
	} else if _, err := d.find(func(other Volume) bool { return other.ID == id && other.Plug != v.Plug }); err == nil {
		return "", ErrTwins
	}
	err = d.hardware.Format(v.Disk)
	erased, findErr := d.find(func(other Volume) bool { return other.Disk.Name == v.Disk.Name && other.CanWrite() })
	if err = cmp.Or(err, findErr); err != nil && !errors.Is(err, ErrBusy) {
		return "", fmt.Errorf("%w: %v", ErrFailing, err)
	}
	return erased.ID, err
}
