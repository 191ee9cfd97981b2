// Package usbtest provides USB disks that are directories.
package usbtest

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"sync"

	"redhen/appliance/feature/backups/usb"
	"redhen/board/disk"
	"redhen/board/removable"
)

// Hardware implements [usb.Hardware]. The zero value has no disks.
type Hardware struct {
	mu      sync.Mutex
	plugs   int
	volumes []usb.Volume // Disk.Name is the directory
}

// PlugIn adds a disk of 500 GB whose content is dir. The name is also the ID of its volume.
func (h *Hardware) PlugIn(name string, fileSystem removable.FileSystemType, dir string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plugs++
	v := removable.Volume{ID: name, Name: name, Size: 500e9, FileSystem: fileSystem, IsFileSystemSupported: fileSystem.IsWritable()}
	h.volumes = append(h.volumes, usb.Volume{Volume: v, Disk: disk.Disk{Name: dir, Model: name, Size: v.Size}, Plug: fmt.Sprint(h.plugs)})
}

// Unplug removes the disk with the directory dir. Unlike a real one, it stays writable.
func (h *Hardware) Unplug(dir string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.volumes = slices.DeleteFunc(h.volumes, func(v usb.Volume) bool { return v.Disk.Name == dir })
}

// List implements [usb.Hardware].
func (h *Hardware) List() []usb.Volume {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.volumes)
}

// Mount implements [usb.Hardware].
func (h *Hardware) Mount(v usb.Volume, _ removable.MountMode) (string, func() error, error) {
	return v.Disk.Name, func() error { return nil }, nil
}

// Format implements [usb.Hardware]. The new volume is named "redhen".
func (h *Hardware) Format(d disk.Disk) error {
	h.Unplug(d.Name)
	h.PlugIn("redhen", removable.Ext4, d.Name)
	return cmp.Or(os.RemoveAll(d.Name), os.Mkdir(d.Name, 0o700))
}
