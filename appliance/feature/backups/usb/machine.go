package usb

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/board/usbwatch"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

const deviceDir = "/dev"

// Machine is the [Hardware] of a box that runs from its SD card. It leaves out the data disks of
// boxes, and the disks that something else has mounted.
type Machine struct {
	RootFS   fs.FS  // /sys and /proc, rooted at /
	MountDir string // the parent of the mount points

	mu    sync.Mutex
	known map[string][]Volume // by plug, so that polling does not keep a hard disk spinning
}

// List implements [Hardware].
func (m *Machine) List() (all []Volume) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil {
		stale, _ := filepath.Glob(filepath.Join(m.MountDir, "*"))
		for _, dir := range stale {
			_ = disk.Unmount(dir) // a process that was killed may have left it mounted
		}
	}
	known := map[string][]Volume{}
	for _, d := range disk.List(m.RootFS) {
		if !removable.IsRemovable(d) {
			continue
		}
		if at, isUsed := flash.FindDiskUse(m.RootFS, d); isUsed && at != usbwatch.MountDir && filepath.Dir(at) != m.MountDir {
			continue
		}
		sequence, _ := fs.ReadFile(m.RootFS, "sys/block/"+d.Name+"/diskseq") // counts each plugging-in
		plug := d.Name + "-" + strings.TrimSpace(string(sequence))
		key := fmt.Sprint(plug, d.Partitions)
		volumes, ok := m.known[key]
		if !ok || len(volumes) > 0 && volumes[0].DeviceName == "" { // a read may have failed
			volumes = m.read(d, plug)
		}
		known[key], all = volumes, append(all, volumes...)
	}
	m.known = known
	return all
}

func (m *Machine) read(d disk.Disk, plug string) (all []Volume) {
	if datadisk.HasDataPartition(deviceDir, d) {
		return nil
	}
	for _, v := range (&removable.Disks{RootFS: m.RootFS, DeviceDir: deviceDir}).VolumesOf(d) {
		if v.DeviceName == "" {
			v.ID = plug // a request to erase this disk must not match the next one with its name
		}
		all = append(all, Volume{Volume: v, Disk: d, Plug: plug + "-" + v.ID})
	}
	return all
}

// Mount implements [Hardware].
func (m *Machine) Mount(v Volume, mode removable.MountMode) (dir string, unmount func() error, err error) {
	dir = filepath.Join(m.MountDir, v.Plug)
	if err := whileBusy(func() error { return v.Mount(deviceDir, dir, mode) }); err != nil {
		_ = os.Remove(dir) // it is empty and in memory
		return "", nil, err
	}
	return dir, func() error {
		if mode != removable.Writable {
			return cmp.Or(disk.Unmount(dir), os.Remove(dir))
		}
		return cmp.Or(disk.SyncFileSystem(dir), disk.Unmount(dir), os.Remove(dir), flush(v))
	}, nil
}

// flush empties the disk's own cache, which unmounting FAT does not.
func flush(v Volume) error {
	f, err := os.Open(filepath.Join(deviceDir, v.DeviceName))
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// Format implements [Hardware]. It creates ext4, whose journal survives unplugging.
func (m *Machine) Format(d disk.Disk) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.known)
	return whileBusy(func() error {
		_, err := datadisk.FormatDiskAs(filepath.Join(deviceDir, d.Name), d.LogicalBlockSize, backupsDir)
		return err
	})
}

// whileBusy repeats try for a moment, because the box looks for settings on each new disk.
func whileBusy(try func() error) error {
	for range 30 {
		if err := try(); !errors.Is(err, syscall.EBUSY) {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	return ErrBusy
}
