//go:build long

package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"redhen/provision/testtier/testkit"
)

// disk is an ext4 file system on a loop device, like the disk of a hosted service.
type disk struct {
	t           testing.TB
	image, path string
}

func run(t testing.TB, args ...string) string {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", args, err, out)
	}
	return string(out)
}

// publicTempDir returns a temporary directory that other users can enter.
func publicTempDir(t testing.TB) string {
	dir := t.TempDir()
	testkit.Must(t, errors.Join(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)))
	return dir
}

func newDisk(t testing.TB, size string) *disk {
	if _, err := os.Stat("/dev/loop-control"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and loop devices")
	}
	image := filepath.Join(t.TempDir(), "image")
	run(t, "mkfs.ext4", "-q", "-b", "4096", "-I", "256", "-m", "0", "-E", "lazy_itable_init=0", image, size)
	return mountDisk(t, image)
}

func mountDisk(t testing.TB, image string) *disk {
	d := &disk{t, image, publicTempDir(t)}
	run(t, "mount", "-o", "loop,nodev,nosuid", image, d.path)
	t.Cleanup(func() { testkit.Must(t, unix.Unmount(d.path, unix.MNT_DETACH)) })
	return d
}

// newBox returns a box on the disk that really calls syncfs.
func (d *disk) newBox(store *memoryStore) *box {
	b := newBox(d.t, store)
	b.dir.Path, b.dir.Sync = filepath.Join(d.path, "volumes"), d.sync
	return b.restart()
}

func (d *disk) sync() error {
	f, err := os.Open(d.path)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

func (d *disk) device() string {
	var s unix.Stat_t
	testkit.Must(d.t, unix.Stat(d.path, &s))
	return fmt.Sprintf("%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev))
}

// written returns the requests and the bytes that the device has written so far.
func (d *disk) written() (requests, size int64) {
	fields := strings.Fields(string(testkit.Value(os.ReadFile("/sys/dev/block/" + d.device() + "/stat"))))
	return testkit.Value(strconv.ParseInt(fields[4], 10, 64)), 512 * testkit.Value(strconv.ParseInt(fields[6], 10, 64))
}

// bytesWrittenBy returns how much do writes to the disk of b.
func (d *disk) bytesWrittenBy(b *box, do func()) int64 {
	testkit.Must(d.t, b.dir.Sync())
	_, before := d.written()
	do()
	testkit.Must(d.t, b.dir.Sync())
	_, after := d.written()
	return after - before
}

func TestReplica_WritesOnlyChangesToDisks(t *testing.T) {
	store, holderDisk, standbyDisk := newStore(), newDisk(t, "64M"), newDisk(t, "64M")
	holder, standby := holderDisk.newBox(store).start(), standbyDisk.newBox(store)
	holder.save()
	holder.write("data/db", 0, randomBytes(8<<20))
	holder.save()
	standby.catchUp()
	holder.dir.SpoolDir = holderDisk.path // so that the count includes the spool
	if n := holderDisk.bytesWrittenBy(holder, func() { holder.save() }); n != 0 {
		t.Errorf("an idle holder wrote %d bytes", n)
	}
	testkit.Must(t, holder.WriteBase(t.Context(), store))
	holder.save()
	if n := standbyDisk.bytesWrittenBy(standby, func() { standby.catchUp() }); n != 0 || store.count(basePrefix) != 1 {
		t.Errorf("a standby wrote %d bytes for %d new bases, want 0 for 1", n, store.count(basePrefix))
	}
	holder.write("data/db", 5<<20, []byte("a post"))
	holder.save()
	if n := standbyDisk.bytesWrittenBy(standby, func() { standby.catchUp() }); n == 0 || n > 256<<10 {
		t.Errorf("a standby wrote %d bytes for one page", n)
	}
	standby.wantContent(holder.describe())
}

func TestReplica_HandlesFullDisks(t *testing.T) {
	store, spoolDisk := newStore(), newDisk(t, "8M")
	holder := newDisk(t, "24M").newBox(store).start()
	holder.dir.SpoolDir = spoolDisk.path
	holder.save()
	if err := writeAt(holder.path("old"), 0, randomBytes(24<<20)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the volume: %v", err)
	}
	if _, err := holder.trySave(); !errors.Is(err, syscall.ENOSPC) || holder.thaws != holder.freezes || store.count(deltaPrefix) != 1 {
		t.Fatalf("with a full spool: %v, %d freezes, %d thaws, %d snapshots", err, holder.freezes, holder.thaws, store.count(deltaPrefix))
	}
	holder.dir.SpoolDir = t.TempDir()
	testkit.Value(holder.Save(t.Context(), store, nil, Label{}))
	standby := newDisk(t, "24M").newBox(store).catchUp()
	standby.wantContent(holder.describe())

	// The standby has no room for both files.
	testkit.Must(t, os.Remove(holder.start().path("old")))
	holder.write("new", 0, randomBytes(14<<20))
	holder.save()
	standby.catchUp().wantContent(holder.describe())
}

// TestCatchUp_SurvivesPowerCuts copies the image of a mounted disk, which lacks all unflushed data.
func TestCatchUp_SurvivesPowerCuts(t *testing.T) {
	store, d := newStore(), newDisk(t, "16M")
	holder, standby := newBox(t, store).start(), d.newBox(store)
	holder.write("a", 0, []byte("a"))
	holder.write("b", 0, []byte("b"))
	var images []string
	cutPower := func() {
		images = append(images, filepath.Join(t.TempDir(), "image"))
		run(t, "cp", "--sparse=always", d.image, images[len(images)-1])
	}
	for round := range 2 {
		for i := range 2 {
			holder.write("data/db", int64(i*pageSize), randomBytes(100_000+round+2*i))
			if i == 0 { // a delta with a swap fits twice, but must be applied only once
				testkit.Must(t, unix.Renameat2(unix.AT_FDCWD, holder.path("a"), unix.AT_FDCWD, holder.path("b"), unix.RENAME_EXCHANGE))
			}
			holder.save()
		}
		store.onOpen = func() { testkit.Must(t, d.sync()); cutPower() }
		standby.catchUp()
		store.onOpen = nil
		cutPower()
	}
	for _, image := range images {
		mountDisk(t, image).newBox(store).catchUp().wantContent(holder.describe())
	}
}

func TestReplica_MapsOwnersAndKeepsModes(t *testing.T) {
	store := newStore()
	holder, standby := newDisk(t, "8M").newBox(store).start(), newBox(t, store)
	holder.dir.IDOffset, standby.dir.IDOffset = 1<<20, 3<<20
	holder.write("locked/secret", 0, []byte("x"))
	holder.write("setuid", 0, []byte("x"))
	testkit.Must(t, os.Symlink("setuid", holder.path("link")))
	for i, name := range []string{"locked", "locked/secret", "setuid", "link"} {
		testkit.Must(t, os.Lchown(holder.path(name), 1<<20+i, 1<<20+65535))
	}
	testkit.Must(t, errors.Join(unix.Chmod(holder.path("locked/secret"), 0), unix.Chmod(holder.path("locked"), 0o1000), unix.Chmod(holder.path("setuid"), 0o6755)))
	for range 2 {
		holder.save()
		standby.catchUp().wantContent(holder.describe())
		holder.write("setuid", 1, []byte("y"))
	}

	// A file of the box's root must not become a setuid program of another box's root.
	testkit.Must(t, os.Chown(holder.path("setuid"), 0, 0))
	holder.save()
	if uid := testkit.Value(os.Stat(standby.catchUp().path("setuid"))).Sys().(*syscall.Stat_t).Uid; uid != 3<<20 {
		t.Errorf("the owner is %d, want the container's root", uid)
	}
}

// TestSave_StaysInsideWhileProgramSwapsPaths exchanges a directory with a link to a secret, and a
// file with a FIFO, during every read that happens outside a pause.
func TestSave_StaysInsideWhileProgramSwapsPaths(t *testing.T) {
	store, outside := newStore(), t.TempDir()
	holder := newBox(t, store).start()
	testkit.Must(t, os.WriteFile(filepath.Join(outside, "file"), []byte("the box's key"), 0o600))
	holder.write("dir/file", 0, nil)
	holder.write("file", 0, nil)
	holder.write("large", 1<<32, []byte("x"))
	testkit.Must(t, errors.Join(os.Symlink(outside, holder.path("link")), unix.Mkfifo(holder.path("fifo"), 0o600)))
	opens := testkit.Value(unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC))
	defer unix.Close(opens)
	for _, path := range []string{outside, holder.path("fifo")} {
		testkit.Value(unix.InotifyAddWatch(opens, path, unix.IN_ACCESS))
	}
	swap := func() {
		for _, pair := range [][2]string{{"dir", "link"}, {"file", "fifo"}} {
			testkit.Must(t, unix.Renameat2(unix.AT_FDCWD, holder.path(pair[0]), unix.AT_FDCWD, holder.path(pair[1]), unix.RENAME_EXCHANGE))
		}
	}
	holder.write("dir/file", 0, []byte("the program's"))
	holder.write("file", 0, []byte("the program's"))
	holder.onThaw = swap
	holder.save()
	if n, _ := unix.Read(opens, make([]byte, 4096)); n > 0 || holder.freezes != 2 {
		t.Errorf("%d bytes of events about reads outside, after %d rounds", n, holder.freezes)
	}
	swap()
	if got := testkit.Value(os.ReadFile(newBox(t, store).catchUp().path("link/file"))); !bytes.Equal(got, []byte("the program's")) {
		t.Errorf("the snapshot has %q", got)
	}
}

func TestReplica_HandlesPathsBeyondPathMax(t *testing.T) {
	store := newStore()
	holder, standby := newBox(t, store).start(), newBox(t, store)
	deep := strings.Repeat(strings.Repeat("d", 49)+"/", 100)
	root := testkit.Value(os.OpenRoot(holder.dir.Path))
	defer root.Close()
	testkit.Must(t, errors.Join(root.MkdirAll(deep, 0o755), root.WriteFile(deep+"file", []byte("deep"), 0o644)))
	holder.save()
	restored := testkit.Value(os.OpenRoot(standby.catchUp().dir.Path))
	defer restored.Close()
	if got, err := restored.ReadFile(deep + "file"); string(got) != "deep" {
		t.Errorf("got %q, %v", got, err)
	}

	testkit.Must(t, root.MkdirAll(strings.Repeat(strings.Repeat("x", 255)+"/", 257), 0o755))
	if _, err := holder.trySave(); !errors.Is(err, ErrTooLarge) || holder.freezes != holder.thaws {
		t.Errorf("a path of 66 kB: %.100v, %d freezes, %d thaws", err, holder.freezes, holder.thaws)
	}
	standby.start().label.Architecture = "arm64"
	standby.save()
	if names := testkit.Value(os.ReadDir(holder.catchUp().dir.Path)); len(names) != 1 {
		t.Errorf("the former holder has %d entries, want 1", len(names))
	}
}
