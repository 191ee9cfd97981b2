package usbwatch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/board/disk"
)

func TestUSBPartitions(t *testing.T) {
	got := usbPartitions([]disk.Disk{
		{Name: "mmcblk0", Kind: disk.SDCard, Size: 1, Partitions: []disk.Partition{{Name: "mmcblk0p1"}}},
		{Name: "sda", Kind: disk.USBStick, Size: 1, Partitions: []disk.Partition{{Name: "sda1"}, {Name: "sda2"}}},
		{Name: "sdb", Kind: disk.USBDisk, Size: 1}, {Name: "sdc", Kind: disk.USBStick},
	})
	if want := []string{"sda1", "sda2", "sdb"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// fakeSysFS is the /sys of a machine whose sticks can be plugged in and removed.
type fakeSysFS struct {
	mu    sync.Mutex // guards files
	files fstest.MapFS
}

func (s *fakeSysFS) Open(name string) (fs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.files).Open(name)
}

func (s *fakeSysFS) setFiles(files fstest.MapFS) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = files
}

func (s *fakeSysFS) ReadLink(name string) (string, error) {
	return "../../devices/pci0/usb1/1-1/host0/target0/0:0:0:0/block/sda", nil
}

func (s *fakeSysFS) Lstat(name string) (fs.FileInfo, error) { return fs.Stat(s, name) }

// Watch tries a stick once each time it is plugged in, whatever the stick contains.
func TestWatch_InspectsEachStickOnce(t *testing.T) {
	plugged := fstest.MapFS{"sys/block/sda/size": {Data: []byte("1000\n")}, "sys/block/sda/removable": {Data: []byte("1\n")}}
	empty := fstest.MapFS{"sys/block": {Mode: fs.ModeDir}}
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSysFS{files: empty}
		var calls []string
		mountErr := error(nil)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- Watch(ctx, Config{RootFS: s, MountDir: "/nowhere",
				MountPartition: func(name string) error { calls = append(calls, "mount "+name); return mountErr },
				OnMount:        func(dir string) { calls = append(calls, "take "+dir) }})
		}()
		for _, files := range []fstest.MapFS{empty, plugged, plugged, empty} {
			s.setFiles(files)
			time.Sleep(time.Minute)
			synctest.Wait()
		}
		mountErr = errors.New("no FAT")
		s.setFiles(plugged)
		time.Sleep(time.Minute)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if got := fmt.Sprint(calls); got != "[mount sda take /nowhere mount sda]" {
			t.Error(got)
		}
	})
}
