//go:build night && linux

package datadisk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/provision/testtier"
)

// loopMachine is the real root file system, except that its only disks are the test's loop devices,
// which appear as SATA disks.
type loopMachine struct {
	fs.ReadLinkFS
	t     *testing.T
	disks []string
}

func newLoopMachine(t *testing.T) *loopMachine {
	if err := syscall.Access("/dev/loop-control", 2); err != nil || os.Geteuid() != 0 {
		t.Skipf("needs root and loop devices: %v", err)
	}
	return &loopMachine{ReadLinkFS: os.DirFS("/").(fs.ReadLinkFS), t: t}
}

func (m *loopMachine) ReadLink(name string) (string, error) {
	target, err := m.ReadLinkFS.ReadLink(name)
	if path.Dir(name) == "sys/block" && !slices.Contains(m.disks, path.Base(name)) {
		return "", fs.ErrNotExist
	}
	return strings.Replace(target, "/devices/virtual/", "/devices/host0/", 1), err
}

func (m *loopMachine) run(tool string, args ...string) string {
	m.t.Helper()
	out, err := exec.Command(testtier.RequireTool(m.t, tool), args...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s %q: %v\n%s", tool, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// plugIn attaches a disk image with the given sector size.
func (m *loopMachine) plugIn(image string, sectorSize int) (device string, unplug func()) {
	device = m.run("losetup", "--find", "--show", "--partscan", "--sector-size", fmt.Sprint(sectorSize), image)
	m.disks = append(m.disks, path.Base(device))
	isAttached := true
	unplug = func() {
		if isAttached {
			isAttached, m.disks = false, slices.DeleteFunc(m.disks, func(name string) bool { return name == path.Base(device) })
			m.run("losetup", "--detach", device)
		}
	}
	m.t.Cleanup(unplug)
	return device, unplug
}

func newImage(t *testing.T, size int64) string {
	image := filepath.Join(t.TempDir(), "disk")
	must(t, errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, size)))
	return image
}

// The disk is formatted in one enclosure and used in another, which has the other sector size.
func TestFormatDisk_WorksWithAnySectorSize(t *testing.T) {
	for _, c := range []struct {
		size          int64
		sector, other int
	}{{3_000_592_982_016, 512, 4096}, {3_000_592_982_016, 4096, 512}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			m, image, dir := newLoopMachine(t), newImage(t, c.size), t.TempDir()
			device, unplug := m.plugIn(image, c.other)
			_, err := FormatDisk(device, int64(c.other)) // must leave no trace
			must(t, err)
			unplug()
			device, unplug = m.plugIn(image, c.sector)
			id, err := FormatDisk(device, int64(c.sector))
			must(t, err)
			if out := m.run("sgdisk", "--verify", device); !strings.HasPrefix(out, "No problems found") {
				t.Errorf("sgdisk: %s", out)
			}
			if out := m.run("sfdisk", "--verify", device); !strings.HasPrefix(out, device+":\nNo errors detected") {
				t.Errorf("sfdisk: %s", out)
			}
			for i, sectorSize := range []int{c.sector, c.other} {
				unplug()
				_, unplug = m.plugIn(image, sectorSize)
				if all := (&Manager{RootFS: m, StateDir: "/proc"}).CandidateDisks(); len(all) != 1 || !all[0].HasDataPartition {
					t.Errorf("%d-byte sectors: the candidates are %+v", sectorSize, all)
				}
				part, err := FindPartition(m, "/dev", id)
				must(t, err)
				must(t, disk.MountWritable(part, dir))
				usage, err := disk.UsageOf(dir)
				err = errors.Join(err, os.Mkdir(filepath.Join(dir, fmt.Sprint(i)), 0o700))
				entries, _ := os.ReadDir(dir)
				must(t, errors.Join(err, syscall.Unmount(dir, 0)))
				if usage.Size < c.size*95/100 || len(entries) != i+2 {
					t.Errorf("%d-byte sectors: the file system has %d bytes and %v", sectorSize, usage.Size, entries)
				}
				if i == 1 {
					m.run("e2fsck", "-fn", part)
				}
			}
		})
	}
}

// A running box copies its chunks to a disk with somebody's files on it, and the keeper gives the move
// up and erases the disk.
func TestManager_FormatsCopiesAndErases(t *testing.T) {
	machine, image, card := newLoopMachine(t), newImage(t, minDiskSize), t.TempDir()
	device, _ := machine.plugIn(image, 4096)
	name, state := path.Base(device), t.TempDir()
	must(t, syscall.Mount("tmpfs", state, "tmpfs", 0, "size=1m")) // the box's data is smaller than the disk
	defer syscall.Unmount(state, 0)
	rig := newMoveRig(t, Mounts{card, state, ""}, nil)
	must(t, removeMove(card))
	m := &Manager{
		RootFS: machine, CardDataDir: card, StateDir: stateDirIn(state), TargetMountDir: t.TempDir(), Logger: slog.Default(), runCtx: t.Context(),
		DiskKey: func(context.Context) (*fscrypt.Key, error) { return rig.key, nil },
		Restart: func(_ context.Context, prepare func() error) error { return prepare() },
	}
	defer m.Cancel()
	waitFor := func(want Activity) {
		t.Helper()
		if <-m.job.Load().done; m.Status().Activity != want {
			t.Fatalf("the status is %+v, want %q", m.Status(), want)
		}
	}
	if all := m.CandidateDisks(); len(all) != 1 || all[0].IsInitialized {
		t.Fatalf("a blank disk: %+v", all)
	}
	machine.run("mkfs.ext4", "-q", device)
	if all := m.CandidateDisks(); len(all) != 1 || !all[0].IsInitialized || all[0].HasDataPartition {
		t.Fatalf("a disk with files: %+v", all)
	}
	_, err := m.FormatAndAssign(t.Context(), device, name)
	must(t, err)
	waitFor(Restarting)
	must(t, m.Cancel())

	// Ext4 puts a new directory into a random block group, so the chunks can be anywhere.
	isInImage := func(matches func(piece []byte) bool) bool {
		f, err := os.Open(image)
		must(t, err)
		defer f.Close()
		piece := make([]byte, 1<<20)
		for at := int64(0); at < minDiskSize; at += int64(len(piece)) {
			_, err = f.ReadAt(piece, at)
			must(t, err)
			if matches(piece) {
				return true
			}
		}
		return false
	}
	if !isInImage(func(piece []byte) bool { return bytes.Contains(piece, []byte(secretText)) }) {
		t.Fatal("no chunk is on the disk")
	}
	must(t, m.EraseOldDisk(device, name))
	for m.Status().Percent == 0 {
		time.Sleep(time.Millisecond)
	}
	must(t, m.Cancel())
	must(t, m.EraseOldDisk(device, name)) // a partly erased disk is still listed
	waitFor(Erased)
	hasData := isInImage(func(piece []byte) bool { return bytes.Count(piece, []byte{0}) < len(piece) })
	if all := m.CandidateDisks(); hasData || len(m.OldDisks()) > 0 || all[0].IsInitialized || all[0].HasDataPartition {
		t.Errorf("the disk is not blank: %+v", all)
	}
}
