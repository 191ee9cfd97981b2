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
	Name   string
	Size   int64 // bytes
	Format Format
	// Readable says that this box can read the format.
	Readable bool

	device string // "sda1"
}

// Disks are those of a machine. All fields are needed. It is safe for concurrent use.
type Disks struct {
	Root fs.FS  // /sys and /proc, rooted at /
	Dev  string // where the devices are: "/dev"
	Dir  string // where one volume at a time is mounted
	// Own reports whether a disk is the box's, or in use otherwise: it is no guest.
	Own func(disk.Disk) bool

	mu      sync.Mutex // guards what follows
	cleared bool       // of what an earlier run left mounted
	open    string     // the device that is open
}

// List returns the volumes of all guests.
func (d *Disks) List() []Volume {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.list()
}

func (d *Disks) list() (all []Volume) {
	if !d.cleared {
		unix.Unmount(d.Dir, unix.MNT_DETACH) // most often nothing is there
		d.cleared = true
	}
	for _, plugged := range disk.List(d.Root) {
		if slices.Contains([]disk.Kind{disk.Stick, disk.USB, disk.Card}, plugged.Kind) && (has(plugged, d.open) || !d.Own(plugged)) {
			all = append(all, d.volumes(plugged)...)
		}
	}
	return all
}

func has(d disk.Disk, device string) bool {
	return d.Name == device || slices.ContainsFunc(d.Parts, func(p disk.Part) bool { return p.Name == device })
}

func (d *Disks) volumes(plugged disk.Disk) (all []Volume) {
	parts := plugged.Parts
	if len(parts) == 0 {
		parts = []disk.Part{{Name: plugged.Name, Size: plugged.Size}}
	}
	for _, p := range parts {
		h := probe(d.head(p.Name))
		if h.format == Unknown || h.label == "EFI" || strings.HasPrefix(p.Label, "EFI ") {
			continue
		}
		all = append(all, Volume{
			ID: fmt.Sprintf("%x-%x-%x", h.serial, p.Start, p.Size), Name: cmp.Or(h.label, plugged.Model, "USB"),
			Size: p.Size, Format: h.format, Readable: d.reads(h.format), device: p.Name,
		})
	}
	if all == nil {
		return []Volume{{ID: plugged.Name, Name: cmp.Or(plugged.Model, "USB"), Size: plugged.Size}}
	}
	return all
}

// head returns the first bytes of a device; zeros where they cannot be read.
func (d *Disks) head(device string) (b [headSize]byte) {
	if f, err := os.Open(filepath.Join(d.Dev, device)); err == nil {
		io.ReadFull(f, b[:])
		f.Close()
	}
	return b
}

func (d *Disks) reads(f Format) bool {
	kernel, _ := f.mount()
	known, _ := fs.ReadFile(d.Root, "proc/filesystems") // then it knows none
	return f == NTFS || kernel != "" && slices.Contains(strings.Fields(string(known)), kernel)
}

// Files are those of a volume. Their names may be in any coding; open files are io.ReaderAt.
type Files interface {
	ReadDir(name string) ([]fs.DirEntry, error)
	Open(name string) (fs.File, error)
	io.Closer
}

// Guest is a volume that is open.
type Guest struct {
	Files
	disks  *Disks
	device string
}

// ErrBusy says that another volume is open.
var ErrBusy = errors.New("another disk is being read")

// Open opens a volume for reading. The error is fs.ErrNotExist when it is not plugged in.
func (d *Disks) Open(id string) (*Guest, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open != "" {
		return nil, ErrBusy
	}
	all := d.list()
	at := slices.IndexFunc(all, func(v Volume) bool { return v.ID == id })
	if at < 0 {
		return nil, fs.ErrNotExist
	}
	files, err := d.files(all[at])
	if err != nil {
		return nil, fmt.Errorf("open %s: %v", all[at].device, err) // whatever is missing, the disk is not
	}
	d.open = all[at].device
	return &Guest{files, d, d.open}, nil
}

func (d *Disks) files(v Volume) (Files, error) {
	device := filepath.Join(d.Dev, v.device)
	switch {
	case !v.Readable:
		return nil, errors.ErrUnsupported
	case v.Format == NTFS:
		return ntfs.Open(device)
	}
	if err := os.MkdirAll(d.Dir, 0o700); err != nil {
		return nil, err
	}
	kernel, options := v.Format.mount()
	if err := unix.Mount(device, d.Dir, kernel, unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, options); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(d.Dir)
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(d.Dir, unix.MNT_DETACH))
	}
	return mounted{root}, nil
}

// There reports whether the volume is still plugged in.
func (g *Guest) There() bool {
	return slices.ContainsFunc(disk.List(g.disks.Root), func(d disk.Disk) bool { return has(d, g.device) })
}

// Close lets the disk go: it may be unplugged.
func (g *Guest) Close() error {
	g.disks.mu.Lock()
	defer g.disks.mu.Unlock()
	g.disks.open = ""
	return g.Files.Close()
}

// mounted is a volume that the kernel reads. No link on it leads out of it.
type mounted struct{ root *os.Root }

func (m mounted) Open(name string) (fs.File, error) { return m.root.Open(name) }

func (m mounted) ReadDir(name string) ([]fs.DirEntry, error) {
	dir, err := m.root.Open(name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	entries, err := dir.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

func (m mounted) Close() error {
	return errors.Join(m.root.Close(), unix.Unmount(m.root.Name(), unix.MNT_DETACH))
}
