//go:build long

package usb

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/board/boardtest"
	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/images/disk/datadisk"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// loopMachine is the real root file system, except that its only disks are the test's loop devices,
// which appear as USB disks.
type loopMachine struct {
	fs.ReadLinkFS
	t     *testing.T
	names []string
}

// newLoopMachine returns nil in the parent of the process that runs the test.
func newLoopMachine(t *testing.T) (*loopMachine, *Disks) {
	if err := syscall.Access("/dev/loop-control", 2); err != nil || os.Geteuid() != 0 {
		t.Skipf("needs root and loop devices: %v", err)
	}
	if !boardtest.RunInNamespaces(t) {
		return nil, nil
	}
	m := &loopMachine{ReadLinkFS: os.DirFS("/").(fs.ReadLinkFS), t: t}
	return m, NewDisks(&Machine{RootFS: m, MountDir: t.TempDir()})
}

func (m *loopMachine) ReadLink(name string) (string, error) {
	target, err := m.ReadLinkFS.ReadLink(name)
	if path.Dir(name) == "sys/block" && !slices.Contains(m.names, path.Base(name)) {
		return "", fs.ErrNotExist
	}
	return strings.Replace(target, "/devices/virtual/", "/devices/usb1/", 1), err
}

func (m *loopMachine) run(tool string, args ...string) string {
	m.t.Helper()
	out, err := exec.Command(testtier.RequireTool(m.t, tool), args...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s %q: %v\n%s", tool, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (m *loopMachine) newImage(size string) string {
	image := path.Join(m.t.TempDir(), "disk")
	m.run("truncate", "--size", size, image)
	return image
}

func (m *loopMachine) plugIn(image string, options ...string) (device string) {
	device = m.run("losetup", append(options, "--find", "--show", "--partscan", image)...)
	m.names = append(m.names, path.Base(device))
	m.t.Cleanup(func() { m.run("losetup", "--detach", device) })
	return device
}

// pullOut makes all further requests to a device fail, and returns an image of what has reached it.
func (m *loopMachine) pullOut(device, image string) string {
	m.run("cp", "--sparse=always", image, image+"-pulled")
	m.run("truncate", "--size", "0", image)
	m.run("losetup", "--set-capacity", device)
	return image + "-pulled"
}

// backUp commits a snapshot of the objects 0 to count-1, and calls midway before the commit.
func backUp(t *testing.T, m *Mounted, count int, midway func()) error {
	dir, err := store.Open(store.Config{Dir: path.Join(m.Path, backupsDir, "circle")})
	if err != nil {
		return errors.Join(m.Close(), err)
	}
	names := &format.NameSet{}
	for i := range count {
		names.Add(format.Name{byte(i)})
		err = errors.Join(err, dir.Put(t.Context(), format.Name{byte(i)}, bytes.Repeat([]byte{byte(i)}, 5000)))
	}
	midway()
	return errors.Join(err, dir.Commit(t.Context(), []byte("header"), names), dir.Close(), m.Close())
}

func TestMachine_DiskComesBackAfterBeingPulledOut(t *testing.T) {
	m, disks := newLoopMachine(t)
	if m == nil {
		return
	}
	files, outside, image := t.TempDir(), t.TempDir(), m.newImage("32M")
	testkit.Must(t, errors.Join(os.WriteFile(files+"/Taxes.txt", []byte("mine"), 0o600), os.Symlink(outside, files+"/link")))
	m.run("mke2fs", "-t", "ext4", "-E", "lazy_itable_init=0", "-L", "HOLIDAY", "-d", files, image)
	before := testkit.Value(os.ReadFile(image))
	device := m.plugIn(image)
	v := disks.Volumes()[0]
	if v.Name != "HOLIDAY" || !v.CanWrite() || v.FreeBytes < 20e6 || fmt.Sprint(v.Files, v.Backups) != "[Taxes.txt link] []" {
		t.Fatalf("got %+v", v)
	}
	if !bytes.Equal(before, testkit.Value(os.ReadFile(image))) {
		t.Error("listing has changed the disk")
	}

	reader := testkit.Value(disks.Mount(v.ID, true))
	if err := os.WriteFile(reader.Path+"/link/file", nil, 0o600); err == nil {
		t.Error("a symbolic link leads out of the disk")
	}
	if _, err := disks.Erase(v.ID); !errors.Is(err, ErrBusy) {
		t.Errorf("erasing a disk in use: %v", err)
	}
	testkit.Must(t, backUp(t, testkit.Value(disks.Mount(v.ID, true)), 50, func() {}))
	second := testkit.Value(disks.Mount(v.ID, true))
	testkit.Must(t, reader.Close())
	if err := backUp(t, second, 100, func() { image = m.pullOut(device, image) }); !errors.Is(err, ErrUnplugged) {
		t.Fatalf("pulled out: %v", err)
	}
	if _, err := disks.Mount(v.ID, true); !errors.Is(err, ErrNotPluggedIn) {
		t.Fatalf("absent: %v", err)
	}

	m.plugIn(image)
	restoring := testkit.Value(disks.Mount(v.ID, false))
	source := testkit.Value(store.OpenReadOnly(store.Find(restoring.Path)[0]))
	for i := range 50 {
		testkit.Value(source.Get(t.Context(), format.Name{byte(i)}))
	}
	if _, err := disks.Mount(v.ID, true); !errors.Is(err, ErrBusy) {
		t.Errorf("writing during a restore: %v", err)
	}
	testkit.Must(t, restoring.Close())
	testkit.Must(t, backUp(t, testkit.Value(disks.Mount(v.ID, true)), 100, func() {}))
	if v = disks.Volumes()[0]; fmt.Sprint(v.Files, v.Backups) != "[Taxes.txt link redhen-backup] [redhen-backup/circle]" {
		t.Errorf("got %+v", v)
	}
	m.run("e2fsck", "-f", "-n", image)
}

func TestMachine_ErasesOnlyOnRequestAndMakesNoDataDisk(t *testing.T) {
	m, disks := newLoopMachine(t)
	if m == nil {
		return
	}
	testkit.Value(datadisk.FormatDisk(m.plugIn(m.newImage("1G")), 512))
	if all := disks.Volumes(); all != nil {
		t.Fatalf("a data disk is offered: %+v", all)
	}
	image := m.newImage("1G")
	apfs := testkit.Value(os.OpenFile(image, os.O_WRONLY, 0))
	testkit.Value(apfs.WriteAt([]byte("NXSB"), 32))
	testkit.Must(t, apfs.Close())
	m.plugIn(image)
	v := disks.Volumes()[0]
	if _, err := disks.Mount(v.ID, true); v.FileSystem != removable.APFS || v.CanWrite() || !errors.Is(err, ErrUnsupported) {
		t.Fatalf("got %+v, %v", v, err)
	}
	testkit.Must(t, backUp(t, testkit.Value(disks.Mount(testkit.Value(disks.Erase(v.ID)), true)), 3, func() {}))
	for _, d := range disk.List(m) {
		if d.Name == v.Disk.Name && datadisk.HasDataPartition(deviceDir, d) {
			t.Error("the erased disk looks like a data disk")
		}
	}

	m.plugIn(m.newImage("1M"), "--read-only")
	for _, v := range disks.Volumes() {
		if v.Disk.ReadOnly {
			if _, err := disks.Erase(v.ID); errors.Is(err, ErrWriteProtected) {
				return
			}
		}
	}
	t.Error("a write-protected disk is not refused")
}
