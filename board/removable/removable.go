// Package removable reads disks, sticks and cards that somebody has plugged into a box. None
// is ever written to.
package removable

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"redhen/board/disk"
	"redhen/board/removable/ntfs"
)

// Volume is a part of a disk that has files, or a disk of which nothing is understood.
type Volume struct {
	// ID is the same whenever and wherever it is plugged in.
	ID string
	// Name is its label, else what its maker calls the disk.
	Name       string
	Size       int64 // bytes
	FileSystem FileSystemType
	// Readable says that this box can read the format.
	Readable bool

	device string // "sda1"
}

// Disks are those of a machine. All fields are needed. It is safe for concurrent use.
type Disks struct {
	Root      fs.FS  // /sys and /proc, rooted at /
	DeviceDir string // where the devices are: "/dev"
	MountDir  string // where one volume at a time is mounted
	// IsInUse reports whether a disk is the box's, or in use otherwise: it is no guest.
	IsInUse func(disk.Disk) bool

	mu                sync.Mutex // guards what follows
	staleMountCleared bool       // of what an earlier run left mounted
	openDevice        string     // the device that is open
}

// List returns the volumes of all guests.
func (d *Disks) List() []Volume {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.listLocked()
}

func (d *Disks) listLocked() (all []Volume) {
	if !d.staleMountCleared {
		unix.Unmount(d.MountDir, unix.MNT_DETACH) // most often nothing is there
		d.staleMountCleared = true
	}
	for _, plugged := range disk.List(d.Root) {
		if slices.Contains([]disk.Kind{disk.USBStick, disk.USBDisk, disk.SDCard}, plugged.Kind) && (containsDevice(plugged, d.openDevice) || !d.IsInUse(plugged)) {
			all = append(all, d.volumesOf(plugged)...)
		}
	}
	return all
}

func containsDevice(d disk.Disk, device string) bool {
	return d.Name == device || slices.ContainsFunc(d.Parts, func(p disk.Partition) bool { return p.Name == device })
}

func (d *Disks) volumesOf(plugged disk.Disk) (all []Volume) {
	parts := plugged.Parts
	if len(parts) == 0 {
		parts = []disk.Partition{{Name: plugged.Name, Size: plugged.Size}}
	}
	for _, p := range parts {
		h := parseVolumeHeader(d.readHeader(p.Name))
		if h.fsType == UnknownFileSystem || h.label == "EFI" || strings.HasPrefix(p.Label, "EFI ") {
			continue
		}
		all = append(all, Volume{
			ID: fmt.Sprintf("%x-%x-%x", h.serial, p.StartOffset, p.Size), Name: cmp.Or(h.label, plugged.Model, "USB"),
			Size: p.Size, FileSystem: h.fsType, Readable: d.canRead(h.fsType), device: p.Name,
		})
	}
	if all == nil {
		return []Volume{{ID: plugged.Name, Name: cmp.Or(plugged.Model, "USB"), Size: plugged.Size}}
	}
	return all
}

// readHeader returns the first bytes of a device; zeros where they cannot be read.
func (d *Disks) readHeader(device string) (b [headerSize]byte) {
	if f, err := os.Open(filepath.Join(d.DeviceDir, device)); err == nil {
		io.ReadFull(f, b[:])
		f.Close()
	}
	return b
}

func (d *Disks) canRead(f FileSystemType) bool {
	kernelType, _ := f.mountArgs()
	known, _ := fs.ReadFile(d.Root, "proc/filesystems") // then it knows none
	return f == NTFS || kernelType != "" && slices.Contains(strings.Fields(string(known)), kernelType)
}

// VolumeFS are those of a volume. Their names may be in any coding; open files are io.ReaderAt.
type VolumeFS interface {
	ReadDir(name string) ([]fs.DirEntry, error)
	Open(name string) (fs.File, error)
	io.Closer
}

// OpenVolume is a volume that is open.
type OpenVolume struct {
	VolumeFS
	disks  *Disks
	device string
}

// ErrBusy says that another volume is open.
var ErrBusy = errors.New("another disk is being read")

// Open opens a volume for reading. The error is fs.ErrNotExist when it is not plugged in.
func (d *Disks) Open(id string) (*OpenVolume, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.openDevice != "" {
		return nil, ErrBusy
	}
	all := d.listLocked()
	at := slices.IndexFunc(all, func(v Volume) bool { return v.ID == id })
	if at < 0 {
		return nil, fs.ErrNotExist
	}
	files, err := d.openFS(all[at])
	if err != nil {
		return nil, fmt.Errorf("open %s: %v", all[at].device, err) // whatever is missing, the disk is not
	}
	d.openDevice = all[at].device
	return &OpenVolume{files, d, d.openDevice}, nil
}

func (d *Disks) openFS(v Volume) (VolumeFS, error) {
	device := filepath.Join(d.DeviceDir, v.device)
	switch {
	case !v.Readable:
		return nil, errors.ErrUnsupported
	case v.FileSystem == NTFS:
		return ntfs.Open(device)
	}
	if err := os.MkdirAll(d.MountDir, 0o700); err != nil {
		return nil, err
	}
	kernel, options := v.FileSystem.mountArgs()
	if err := unix.Mount(device, d.MountDir, kernel, unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, options); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(d.MountDir)
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(d.MountDir, unix.MNT_DETACH))
	}
	return mountedFS{root}, nil
}

// IsPluggedIn reports whether the volume is still plugged in.
func (v *OpenVolume) IsPluggedIn() bool {
	return slices.ContainsFunc(disk.List(v.disks.Root), func(d disk.Disk) bool { return containsDevice(d, v.device) })
}

// Close lets the disk go: it may be unplugged.
func (v *OpenVolume) Close() error {
	v.disks.mu.Lock()
	defer v.disks.mu.Unlock()
	v.disks.openDevice = ""
	return v.VolumeFS.Close()
}

// mountedFS is a volume that the kernel reads. No link on it leads out of it.
type mountedFS struct{ root *os.Root }

func (m mountedFS) Open(name string) (fs.File, error) { return m.root.Open(name) }

func (m mountedFS) ReadDir(name string) ([]fs.DirEntry, error) {
	dir, err := m.root.Open(name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	entries, err := dir.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

func (m mountedFS) Close() error {
	return errors.Join(m.root.Close(), unix.Unmount(m.root.Name(), unix.MNT_DETACH))
}
