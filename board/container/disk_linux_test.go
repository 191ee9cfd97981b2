//go:build long

package container_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"redhen/board/container"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
)

// loopDeviceOf returns the name of a loop device whose file is in dir, or "".
func loopDeviceOf(dir string) string {
	for _, path := range glob("/sys/block/loop*/loop/backing_file") {
		if strings.HasPrefix(read(path), dir+"/") {
			return strings.Split(path, "/")[3]
		}
	}
	return ""
}

func TestDisk_IsRecreatedOnlyIfDamagedOrResized(t *testing.T) {
	if !enter(t) {
		return
	}
	cfg := newConfig(t)
	r := newRuntime(t, cfg)
	check(t, openDisk(t, r, "first", diskSize).Close())
	d := openDisk(t, r, "a", diskSize)
	offset, file := d.IDOffset(), glob(cfg.StateDir + "/a.*")[0]
	if _, err := r.OpenDisk("a", diskSize); err == nil {
		t.Fatal("a disk is mounted twice")
	}
	check(t, r.RemoveDisk("first"), r.RemoveDisk("first"))
	// reopen stores a file, lets something happen to the disk, and reports whether the file remains.
	reopen := func(size int64, whileOpen, whileClosed func() error) bool {
		t.Helper()
		check(t, os.WriteFile(d.Path()+"/file", nil, 0o600), d.Sync(), whileOpen(), d.Close(), whileClosed())
		if d = openDisk(t, r, "a", size); d.IDOffset() != offset {
			t.Errorf("the IDs have changed from %d to %d", offset, d.IDOffset())
		}
		return exists(d.Path() + "/file")
	}
	nothing := func() error { return nil }
	var afterPowerCut []byte
	copyWhileMounted := func() (err error) { afterPowerCut, err = os.ReadFile(file); return err }
	if !reopen(diskSize+1, copyWhileMounted, func() error { return os.WriteFile(file, afterPowerCut, 0) }) {
		t.Error("a power cut has emptied the disk")
	}
	if reopen(diskSize, nothing, func() error { return os.WriteFile(file, bytes.Repeat([]byte{7}, diskSize), 0) }) {
		t.Error("a destroyed disk is used")
	}
	if reopen(diskSize, func() error {
		return os.WriteFile("/sys/fs/ext4/"+loopDeviceOf(cfg.StateDir)+"/trigger_fs_error", []byte("test"), 0)
	}, nothing) {
		t.Error("a disk with recorded errors is used")
	}
	if reopen(2*diskSize, nothing, nothing) {
		t.Error("a disk of another size is used")
	}
	if sizes, err := r.Disks(); len(sizes) != 1 || sizes["a"] != 2*diskSize {
		t.Errorf("the disks are %v, %v", sizes, err)
	}
	if _, err := r.OpenDisk("../a", diskSize); err == nil {
		t.Error("a path is accepted as a name")
	}
}

func TestDisk_SurvivesFullBoxAndLetsItLock(t *testing.T) {
	if !enter(t) {
		return
	}
	box, key, cfg := fscrypttest.Mount(t, 64<<20), fscrypt.Key{1}, newConfig(t)
	cfg.StateDir, cfg.KeepFreeBytes = filepath.Join(box.Dir, "encrypted"), 4<<20
	check(t, os.Mkdir(cfg.StateDir, 0o700), fscrypt.Kernel{}.Encrypt(cfg.StateDir, key))
	r := newRuntime(t, cfg)
	s := newService(t, r, "a", container.NetworkConfig{}).start("write /data/a kept", "sleep")
	_, err := r.OpenDisk("b", diskSize)
	wantErr(t, err, container.ErrBoxDiskFull)

	// ext4 would zero the short gaps between these writes, and discard the file afterwards.
	f, err := os.Create(s.Disk.Path() + "/holes")
	check(t, err, unix.Fallocate(int(f.Fd()), 0, 0, 4<<20))
	for at := int64(4096); at < 4<<20; at += 16 << 10 {
		_, err := f.WriteAt([]byte{1}, at)
		check(t, err)
	}
	check(t, f.Sync(), f.Close(), os.Remove(f.Name()), s.Disk.Sync())
	var st syscall.Stat_t
	if check(t, syscall.Stat(glob(cfg.StateDir + "/a.*")[0], &st)); st.Blocks*512 < diskSize {
		t.Errorf("only %d bytes are allocated", st.Blocks*512)
	}

	filler, err := os.Create(box.Dir + "/filler")
	check(t, err)
	_, err = io.Copy(filler, bytes.NewReader(make([]byte, 64<<20)))
	wantErr(t, errors.Join(err, filler.Sync(), filler.Close()), syscall.ENOSPC)
	s.want("fill /data/b", `^ok [12]\d$`)
	check(t, s.Disk.Close(), s.Network.Close())
	wantExit(t, s.Wait(), container.ExitError{Code: 137})
	_, err = r.OpenDisk("a", 2*diskSize)
	wantErr(t, err, container.ErrBoxDiskFull)

	box.Remount() // fails while a file is open, and drops the key
	check(t, fscrypt.Kernel{}.Unlock(cfg.StateDir, key))
	if d := openDisk(t, r, "a", diskSize); read(d.Path()+"/volumes/0/a") != "kept" || len(read(d.Path()+"/volumes/0/b")) < 10<<20 {
		t.Error("the data is lost")
	}
}
