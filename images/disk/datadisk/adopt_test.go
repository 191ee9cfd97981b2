package datadisk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/board/boardtest"
	"redhen/images/disk/datapart"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// fakeDisk is a simulated disk or SD card. It consists of an image file with the raw bytes, and a
// directory with the files of the data partition.
type fakeDisk struct {
	imagePath, dataDir string
	partitionNumber    int
}

func newBlankDisk(t *testing.T, part int) (fakeDisk, *os.File) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "disk"))
	must(t, err)
	t.Cleanup(func() { f.Close() })
	must(t, f.Truncate(layout.ImageSize))
	return fakeDisk{f.Name(), t.TempDir(), part}, f
}

func newDataDisk(t *testing.T) fakeDisk {
	t.Helper()
	m, f := newBlankDisk(t, 1)
	_, err := writePartitionTable(f, 512, layout.DataPartitionLabel)
	must(t, err)
	return m
}

func newSDCard(t *testing.T, booted bool) fakeDisk {
	t.Helper()
	m, f := newBlankDisk(t, layout.DataPartitionNumber)
	must(t, layout.WritePartitionTable(f, layout.ARM64, layout.ImageSize))
	if booted {
		_, data := newBlankDisk(t, 0)
		must(t, datapart.Format(data, layout.MinDataPartitionSize))
		_, err := io.Copy(io.NewOffsetWriter(f, layout.DataPartitionOffset), io.NewSectionReader(data, 0, 1<<20))
		must(t, err)
		writeStateFiles(t, m.dataDir, marchDate, statedir.KeyFile)
	}
	return m
}

var marchDate = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// writeStateFiles creates files in the state directory of a data partition.
func writeStateFiles(t *testing.T, dir string, at time.Time, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, layout.DataDiskStateDir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(name), 0o600))
		must(t, os.Chtimes(path, at, at))
	}
}

// withBoxState adds the state of a box that was in a circle and was last used at the given time.
func (d fakeDisk) withBoxState(t *testing.T, until time.Time) fakeDisk {
	t.Helper()
	writeStateFiles(t, d.dataDir, until, statedir.KeyFile, "shards/0000000000000001-1.db", "raftlog/00000001.seg")
	return d
}

// newManagerWithDisks returns a Manager for a box with a new SD card and the given disks, keyed by
// kernel device name.
func newManagerWithDisks(t *testing.T, disks map[string]fakeDisk) *Manager {
	t.Helper()
	root, files := fstest.MapFS{"proc/self/mountinfo": {}}, map[string]string{}
	b := &Manager{RootFS: root, DevDir: t.TempDir(), CardDataDir: t.TempDir(), WithMountedPartition: func(device string, inspect func(string)) error {
		inspect(files[filepath.Base(device)])
		return nil
	}}
	for name, m := range disks {
		place, part := "devices/usb1/host0/block/"+name, fmt.Sprint(name, m.partitionNumber)
		root["sys/block/"+name] = &fstest.MapFile{Data: []byte("../" + place), Mode: fs.ModeSymlink | 0o777}
		boardtest.SetFile(root, "sys/"+place+"/size", "4000000\n")
		boardtest.SetFile(root, "sys/"+place+"/"+part+"/partition", fmt.Sprintln(m.partitionNumber))
		boardtest.SetFile(root, "sys/"+place+"/"+part+"/uevent", "PARTNAME="+layout.DataPartitionLabel+"\n")
		must(t, os.Symlink(m.imagePath, filepath.Join(b.DevDir, name)))
		files[part] = m.dataDir
	}
	return b
}

func TestAdoptableDisks_ListsOnlyDisksWithBoxData(t *testing.T) {
	may := marchDate.AddDate(0, 2, 0)
	moved := newSDCard(t, true).withBoxState(t, marchDate)
	must(t, DiskAssignment{PartitionID: newGUID(), MoveComplete: true}.Write(moved.dataDir))
	b := newManagerWithDisks(t, map[string]fakeDisk{
		"sda": newDataDisk(t).withBoxState(t, marchDate), "sdb": newSDCard(t, true).withBoxState(t, may),
		"sdc": newSDCard(t, false), "sdd": newSDCard(t, true), "sde": moved, "sdf": newDataDisk(t),
	})
	got := map[string]time.Time{}
	for _, d := range b.AdoptableDisks() {
		got[d.DevicePath] = d.LastUsedAt
	}
	if diff := cmp.Diff(map[string]time.Time{"/dev/sda": marchDate, "/dev/sdb": may}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if _, err := b.AdoptDisk("/dev/sde"); !strings.Contains(refusalMessage(t, err), "no disk /dev/sde with a box's data") {
		t.Error(err)
	}
}

// After a box has chosen to take over another box's data disk, it finds that disk again under any
// device name, and mistakes no other disk for it.
func TestAdoptDisk_IsFoundOnAnotherBoard(t *testing.T) {
	for kind, pair := range map[string][2]fakeDisk{"disks": {newDataDisk(t), newDataDisk(t)}, "cards": {newSDCard(t, true), newSDCard(t, true)}} {
		other, chosen := pair[0].withBoxState(t, marchDate), pair[1].withBoxState(t, marchDate)
		b := newManagerWithDisks(t, map[string]fakeDisk{"sda": other, "sdb": chosen})
		_, err := b.AdoptDisk("/dev/sdb")
		must(t, err)
		o, _, err := ReadAssignment(b.CardDataDir)
		if err != nil || !o.AdoptExisting || o.MoveComplete || len(b.AdoptableDisks()) > 0 {
			t.Fatalf("%s: %+v, %v; still offered: %v", kind, o, err, b.AdoptableDisks())
		}
		for want, disks := range map[error]map[string]fakeDisk{
			nil:              {"sdb": other, "vda": chosen},
			ErrDiskNotFound:  {"sdb": other},
			ErrDuplicateDisk: {"sda": chosen, "sdb": chosen},
		} {
			next := newManagerWithDisks(t, disks)
			got, err := FindPartition(next.RootFS, next.DevDir, strings.ToLower(o.PartitionID))
			if !errors.Is(err, want) || err == nil && filepath.Base(got) != fmt.Sprint("vda", chosen.partitionNumber) {
				t.Errorf("%s: %q, %v, want %v", kind, got, err, want)
			}
		}
	}
}

// Taking over the data on another box's disk discards the data on this box's SD card. It must
// therefore fail if this box is already in a circle, or if the disk holds no box's data.
func TestCompleteAdoption_NeverDiscardsBoxData(t *testing.T) {
	o := DiskAssignment{PartitionID: newGUID(), DiskName: "the disk", AdoptExisting: true}
	old, own := newDataDisk(t).withBoxState(t, marchDate).dataDir, newDataDisk(t).withBoxState(t, marchDate).dataDir
	for what, c := range map[string]struct{ card, disk string }{"an empty disk": {t.TempDir(), t.TempDir()}, "a card in a circle": {own, old}} {
		_, err := o.CompleteAdoption(c.card, c.disk)
		if now, _, _ := ReadAssignment(c.card); err == nil || now.MoveComplete {
			t.Errorf("%s: %+v, %v", what, now, err)
		}
	}
	card := t.TempDir()
	taken, err := o.CompleteAdoption(card, old)
	if now, _, _ := ReadAssignment(card); err != nil || now != taken || now != (DiskAssignment{PartitionID: o.PartitionID, DiskName: o.DiskName, MoveComplete: true}) {
		t.Errorf("%+v, %v", now, err)
	}
	// The SD card that the disk originally belonged to boots again. That card never recorded that
	// its data had been moved to the disk, so it repeats the copy, which must not overwrite the
	// newer data.
	writeStateFiles(t, old, marchDate, "chunks/new")
	before := snapshotDir(t, old)
	if err := (Move{PartitionID: o.PartitionID}).Complete(Mounts{own, own, old}, new(Meter)); err == nil || !cmp.Equal(before, snapshotDir(t, old)) {
		t.Errorf("the old card moved over what came after it: %v", err)
	}
}

func TestCompleteAdoption_KeepsWifiOfNewCard(t *testing.T) {
	card, old := t.TempDir(), newDataDisk(t).withBoxState(t, marchDate).dataDir
	writeStateFiles(t, card, marchDate, statedir.KeyFile)
	settingsPath := func(dir string) bootconfig.FileStore {
		return bootconfig.FileStore(filepath.Join(dir, layout.DataDiskStateDir, settingsFileName))
	}
	attic, barn := bootconfig.WifiNetwork{SSID: "Attic", Passphrase: "correct horse"}, bootconfig.WifiNetwork{SSID: "Barn"}
	must(t, bootconfig.Save(settingsPath(card), bootconfig.Settings{HouseName: "New", WifiNetworks: []bootconfig.WifiNetwork{attic}}))
	must(t, bootconfig.Save(settingsPath(old), bootconfig.Settings{HouseName: "Mill", WifiNetworks: []bootconfig.WifiNetwork{barn}}))
	_, err := DiskAssignment{PartitionID: newGUID(), AdoptExisting: true}.CompleteAdoption(card, old)
	must(t, err)
	if got, _ := bootconfig.Load(settingsPath(old)); !got.Equal(bootconfig.Settings{HouseName: "Mill", WifiNetworks: []bootconfig.WifiNetwork{attic, barn}}) {
		t.Errorf("got\n%s", bootconfig.EncodeTOML(got))
	}
}

// A disk with incomplete state from a damaged box still counts as holding a box's data.
func TestAdoption_RecognizesLockedBox(t *testing.T) {
	disk := t.TempDir()
	writeStateFiles(t, disk, marchDate, "encrypted/k3JxW0Zq")
	must(t, checkHasBoxData(disk))
	if got := StateDirLastUsedAt(filepath.Join(disk, layout.DataDiskStateDir)); !got.Equal(marchDate) {
		t.Errorf("the box was last used at %v, want %v", got, marchDate)
	}
}

func TestCheckHasBoxData_AcceptsDamagedBox(t *testing.T) {
	for _, left := range []string{"shards/0000000000000001-1.db", statedir.FallbackMembersFile} {
		disk := t.TempDir()
		writeStateFiles(t, disk, marchDate, left)
		if err := checkHasBoxData(disk); err != nil {
			t.Errorf("with %s alone: %v", left, err)
		}
	}
}
