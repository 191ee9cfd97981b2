package datadisk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"redhen/board/boardtest"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// piWithUnusedSSD returns the file tree of a Raspberry Pi 4 with an unused SSD at its USB port, and
// the SSD's device name.
func piWithUnusedSSD(t *testing.T) (root fstest.MapFS, name string) {
	t.Helper()
	root = boardtest.NewFS("pi4")
	name = "sdz"
	boardtest.SetFile(root, "sys/devices/platform/usb2/2-1/host0/block/sdz/size", "1953525168\n")
	root["sys/block/sdz"] = &fstest.MapFile{Data: []byte("../devices/platform/usb2/2-1/host0/block/sdz"), Mode: fs.ModeSymlink | 0o777}
	for file, content := range map[string]string{"ro": "0\n", "removable": "0\n", "queue/rotational": "0\n", "queue/logical_block_size": "512\n", "device/vendor": "SanDisk \n", "device/model": "Extreme 55AE    \n"} {
		boardtest.SetFile(root, "sys/devices/platform/usb2/2-1/host0/block/sdz/"+file, content)
	}
	return root, name
}

// devDirWithBlankSSD returns a directory of device files that has the SSD of piWithUnusedSSD.
func devDirWithBlankSSD(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "sdz"), make([]byte, 4<<20), 0o600))
	return dir
}

func refusalMessage(t *testing.T, err error) string {
	t.Helper()
	r, ok := errors.AsType[*flash.RefusedError](err)
	if !ok {
		t.Fatalf("%v, want a refusal", err)
	}
	if r.Code == "" {
		t.Errorf("%q has no code", r.Message)
	}
	return r.Message
}

func TestManager_RejectsUnsuitableDisks(t *testing.T) {
	root, name := piWithUnusedSSD(t)
	b := &Manager{RootFS: root, DevDir: devDirWithBlankSSD(t), CardDataDir: t.TempDir(), StateDir: t.TempDir()}
	want := []CandidateDisk{{DevicePath: "/dev/sdz", Name: "SanDisk Extreme 55AE", Description: "USB disk SanDisk Extreme 55AE, 931.5 GiB", Size: 1953525168 * 512}}
	if diff := cmp.Diff(want, b.CandidateDisks()); diff != "" {
		t.Fatalf("targets, -want +got:\n%s", diff)
	}
	dir := "sys/devices/platform/usb2/2-1/host0/block/" + name
	for _, c := range []struct{ file, content, want string }{
		{"removable", "1\n", "isn’t likely to last longer than the SD card"},
		{"ro", "1\n", "is worn out or write-protected"},
		{"queue/logical_block_size", "8192\n", "has 8192-byte sectors"},
		{"size", "1000000\n", "is too small"},
		{"holders/dm-0", "", "is in use at dm-0"},
	} {
		root, _ := piWithUnusedSSD(t)
		boardtest.SetFile(root, dir+"/"+c.file, c.content)
		b.RootFS = root
		_, err := b.FormatAndAssign(t.Context(), "/dev/sdz", "SanDisk Extreme 55AE")
		if listed := b.UnsuitableDisks(); c.file != "holders/dm-0" && (len(listed) != 1 || listed[0].Error() != err.Error()) {
			t.Errorf("%s = %q: the unsuitable disks are %v", c.file, c.content, listed)
		}
		if got := refusalMessage(t, err); !strings.Contains(got, c.want) || !strings.Contains(got, "Nothing was changed") {
			t.Errorf("%s = %q: %s", c.file, c.content, got)
		}
	}
	b.RootFS, _ = piWithUnusedSSD(t)
	if _, err := b.FormatAndAssign(t.Context(), "/dev/sdq", "x"); !strings.Contains(refusalMessage(t, err), "There is no disk /dev/sdq") {
		t.Error(err)
	}
}

// A disk that holds the data of a box is flagged, so that the user is not offered to erase it as if
// it were empty.
func TestCandidates_FlagsDiskWithDataPartition(t *testing.T) {
	for label, want := range map[string]bool{"": false, "PARTNAME=photos\n": false, "DEVTYPE=partition\nPARTN=1\nPARTNAME=" + layout.DataPartitionLabel + "\n": true} {
		root, name := piWithUnusedSSD(t)
		part := "sys/devices/platform/usb2/2-1/host0/block/" + name + "/" + name + "1"
		boardtest.SetFile(root, part+"/partition", "1\n")
		boardtest.SetFile(root, part+"/uevent", label)
		b := &Manager{RootFS: root, DevDir: devDirWithBlankSSD(t), CardDataDir: t.TempDir(), StateDir: t.TempDir()}
		if all := b.CandidateDisks(); len(all) != 1 || all[0].HasDataPartition != want {
			t.Errorf("%q: %+v, want one with Box %t", label, all, want)
		}
	}
}

func TestFormatAndAssign_RequiresTypedDiskName(t *testing.T) {
	root, _ := piWithUnusedSSD(t)
	b := &Manager{RootFS: root, DevDir: devDirWithBlankSSD(t), CardDataDir: t.TempDir(), StateDir: t.TempDir()}
	for _, typed := range []string{"", "yes", "SanDisk", "SanDisk Extreme 55AF"} {
		_, err := b.FormatAndAssign(t.Context(), "/dev/sdz", typed)
		if got := refusalMessage(t, err); !strings.Contains(got, "The disk is named “SanDisk Extreme 55AE”") {
			t.Errorf("%q: %s", typed, got)
		}
	}
	// The name is correct, so the disk would be erased if it were a block device.
	if _, err := b.FormatAndAssign(t.Context(), "/dev/sdz", " sandisk  extreme 55ae"); err == nil || !strings.HasPrefix(err.Error(), "prepare disk") {
		t.Errorf("with its name: %v", err)
	}
	if err := (DiskAssignment{PartitionID: newGUID(), DiskName: "the disk"}).Write(b.CardDataDir); err != nil {
		t.Fatal(err)
	}
	if _, err := b.FormatAndAssign(t.Context(), "/dev/sdz", "SanDisk Extreme 55AE"); !strings.Contains(refusalMessage(t, err), "about to store its data on the disk") {
		t.Error(err)
	}
}

func TestAssignment_RoundTripsAndRejectsGarbage(t *testing.T) {
	dir := t.TempDir()
	if _, ok, err := ReadAssignment(dir); ok || err != nil {
		t.Fatalf("without one: %t, %v", ok, err)
	}
	want := DiskAssignment{PartitionID: newGUID(), DiskName: "USB disk", MoveComplete: true}
	if err := want.Write(dir); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := ReadAssignment(dir); got != want || !ok || err != nil {
		t.Fatalf("%+v, %t, %v", got, ok, err)
	}
	for _, garbage := range []string{"", "{}", "[]", "\x00\x01", strings.Repeat("{", maxAssignmentFileSize+1)} {
		if err := os.WriteFile(filepath.Join(dir, assignmentFileName), []byte(garbage), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, ok, err := ReadAssignment(dir); ok || err == nil {
			t.Errorf("%.20q: taken for an order", garbage)
		}
	}
	if err := RemoveAssignment(dir); err != nil {
		t.Fatal(err)
	}
	if _, ok, err := ReadAssignment(dir); ok || err != nil {
		t.Errorf("withdrawn: %t, %v", ok, err)
	}
}

func TestFindPartition_MatchesPartitionGUID(t *testing.T) {
	root, dev := fstest.MapFS{"proc/self/mountinfo": {}}, t.TempDir()
	var parts []string
	for _, name := range []string{"sda", "sdb"} {
		f, err := os.Create(filepath.Join(dev, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Truncate(100 << 20); err != nil {
			t.Fatal(err)
		}
		part, err := writePartitionTable(f, 512, layout.DataPartitionLabel)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
		parts = append(parts, part)
		place := "sys/devices/usb1/host0/block/" + name
		root["sys/block/"+name] = &fstest.MapFile{Data: []byte("../devices/usb1/host0/block/" + name), Mode: fs.ModeSymlink | 0o777}
		boardtest.SetFile(root, place+"/size", "204800\n")
		boardtest.SetFile(root, place+"/"+name+"1/partition", "1\n")
	}
	for i, want := range []string{"sda1", "sdb1"} {
		if got, err := FindPartition(root, dev, strings.ToLower(parts[i])); err != nil || got != filepath.Join(dev, want) {
			t.Errorf("%s: %q, %v, want %s", parts[i], got, err, want)
		}
	}
	if got, err := FindPartition(root, dev, newGUID()); err == nil {
		t.Errorf("an unknown partition is %s", got)
	}
	if got, err := FindPartition(root, dev, layout.PartitionGUID(1)); err == nil {
		t.Errorf("the card's is %s", got)
	}
}

// snapshotDir returns the mode, modification time and content of everything in dir, keyed by path.
func snapshotDir(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		st, err := d.Info()
		if err != nil {
			return err
		}
		text := st.Mode().String()
		if !d.IsDir() {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			text += st.ModTime().UTC().String() + string(b)
		}
		name, err := filepath.Rel(dir, path)
		all[name] = text
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestManager_RefusesBackupDisk(t *testing.T) {
	root, name := piWithUnusedSSD(t)
	isBackupDisk := func(other string) bool { return other == name }
	b := &Manager{RootFS: root, DevDir: devDirWithBlankSSD(t), CardDataDir: t.TempDir(), StateDir: t.TempDir(), IsBackupDisk: isBackupDisk}
	_, err := b.FormatAndAssign(t.Context(), "/dev/sdz", "SanDisk Extreme 55AE")
	if got := refusalMessage(t, err); !strings.Contains(got, "holds a backup") || b.CandidateDisks() != nil {
		t.Errorf("got %q and the candidates %v", got, b.CandidateDisks())
	}
	all, offered := flash.CardWriter{RootFS: root}.ListCards(), flash.CardWriter{RootFS: root, IsBackupDisk: isBackupDisk}.ListCards()
	if len(offered) != len(all)-1 {
		t.Errorf("of %v, %v can be flashed", all, offered)
	}
}
