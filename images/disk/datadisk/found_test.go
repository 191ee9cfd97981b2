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
	"redhen/provision/seed"
	"redhen/provision/statedir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// medium is a disk or a card: its bytes, and a folder for what its data partition has.
type medium struct {
	bytes, files string
	part         int
}

func blank(t *testing.T, part int) (medium, *os.File) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "disk"))
	must(t, err)
	t.Cleanup(func() { f.Close() })
	must(t, f.Truncate(layout.ImageSize))
	return medium{f.Name(), t.TempDir(), part}, f
}

func newDisk(t *testing.T) medium {
	t.Helper()
	m, f := blank(t, 1)
	_, err := writeTable(f)
	must(t, err)
	return m
}

func newCard(t *testing.T, started bool) medium {
	t.Helper()
	m, f := blank(t, layout.DataPart)
	must(t, layout.WriteTable(f, layout.ARM64, layout.ImageSize))
	if started {
		_, data := blank(t, 0)
		must(t, datapart.Make(data, layout.DataMin))
		_, err := io.Copy(io.NewOffsetWriter(f, layout.DataStart), io.NewSectionReader(data, 0, 1<<20))
		must(t, err)
		put(t, m.files, march, statedir.Key)
	}
	return m
}

var march = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// put puts files into the state directory of a data partition.
func put(t *testing.T, dir string, at time.Time, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, layout.DiskState, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(name), 0o600))
		must(t, os.Chtimes(path, at, at))
	}
}

// served has a box of a circle keep its data there, until some day.
func (m medium) served(t *testing.T, until time.Time) medium {
	t.Helper()
	put(t, m.files, until, statedir.Key, "shards/0000000000000001-1.db", "raftlog/00000001.seg")
	return m
}

// boardWith is a box with a fresh card, and these disks by the kernel's names.
func boardWith(t *testing.T, disks map[string]medium) *Box {
	t.Helper()
	root, files := fstest.MapFS{"proc/self/mountinfo": {}}, map[string]string{}
	b := &Box{Disks: root, Dev: t.TempDir(), Card: t.TempDir(), Visit: func(device string, look func(string)) error {
		look(files[filepath.Base(device)])
		return nil
	}}
	for name, m := range disks {
		place, part := "devices/usb1/host0/block/"+name, fmt.Sprint(name, m.part)
		root["sys/block/"+name] = &fstest.MapFile{Data: []byte("../" + place), Mode: fs.ModeSymlink | 0o777}
		boardtest.Set(root, "sys/"+place+"/size", "4000000\n")
		boardtest.Set(root, "sys/"+place+"/"+part+"/partition", fmt.Sprintln(m.part))
		boardtest.Set(root, "sys/"+place+"/"+part+"/uevent", "PARTNAME="+layout.DataLabel+"\n")
		must(t, os.Symlink(m.bytes, filepath.Join(b.Dev, name)))
		files[part] = m.files
	}
	return b
}

func TestOnlyWhatHasABoxIsOffered(t *testing.T) {
	may := march.AddDate(0, 2, 0)
	moved := newCard(t, true).served(t, march)
	must(t, Order{Part: newGUID(), Moved: true}.Write(moved.files))
	b := boardWith(t, map[string]medium{
		"sda": newDisk(t).served(t, march), "sdb": newCard(t, true).served(t, may),
		"sdc": newCard(t, false), "sdd": newCard(t, true), "sde": moved, "sdf": newDisk(t),
	})
	got := map[string]time.Time{}
	for _, d := range b.Found() {
		got[d.Device] = d.Last
	}
	if diff := cmp.Diff(map[string]time.Time{"/dev/sda": march, "/dev/sdb": may}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if _, err := b.GoOn("/dev/sde"); !strings.Contains(sentence(t, err), "no disk /dev/sde with the data of a box") {
		t.Error(err)
	}
}

// Rule: what was chosen is found again under any name, and no other is taken for it.
func TestTheChosenOneIsFoundOnAnotherBoard(t *testing.T) {
	for kind, pair := range map[string][2]medium{"disks": {newDisk(t), newDisk(t)}, "cards": {newCard(t, true), newCard(t, true)}} {
		other, chosen := pair[0].served(t, march), pair[1].served(t, march)
		b := boardWith(t, map[string]medium{"sda": other, "sdb": chosen})
		_, err := b.GoOn("/dev/sdb")
		must(t, err)
		o, _, err := Read(b.Card)
		if err != nil || !o.Found || o.Moved || len(b.Found()) > 0 {
			t.Fatalf("%s: %+v, %v; still offered: %v", kind, o, err, b.Found())
		}
		for want, disks := range map[error]map[string]medium{
			nil:       {"sdb": other, "vda": chosen},
			ErrNoDisk: {"sdb": other},
			ErrTwice:  {"sda": chosen, "sdb": chosen},
		} {
			next := boardWith(t, disks)
			got, err := Find(next.Disks, next.Dev, strings.ToLower(o.Part))
			if !errors.Is(err, want) || err == nil && filepath.Base(got) != fmt.Sprint("vda", chosen.part) {
				t.Errorf("%s: %q, %v, want %v", kind, got, err, want)
			}
		}
	}
}

// Rule: the card stops counting only when it has no box, and the disk has one.
func TestGoingOnErasesNobodysData(t *testing.T) {
	o := Order{Part: newGUID(), Words: "the disk", Found: true}
	old, own := newDisk(t).served(t, march).files, newDisk(t).served(t, march).files
	for what, c := range map[string]struct{ card, disk string }{"an empty disk": {t.TempDir(), t.TempDir()}, "a card in a circle": {own, old}} {
		_, err := o.TakeUp(c.card, c.disk)
		if now, _, _ := Read(c.card); err == nil || now.Moved {
			t.Errorf("%s: %+v, %v", what, now, err)
		}
	}
	card := t.TempDir()
	taken, err := o.TakeUp(card, old)
	if now, _, _ := Read(card); err != nil || now != taken || now != (Order{Part: o.Part, Words: o.Words, Moved: true}) {
		t.Errorf("%+v, %v", now, err)
	}
	// The old card is back. It died before it had noted that its move was done.
	put(t, old, march, "chunks/new")
	before := tree(t, old)
	if err := Copy(filepath.Join(own, layout.DiskState), filepath.Join(old, layout.DiskState), func(int64) {}); err == nil || !cmp.Equal(before, tree(t, old)) {
		t.Errorf("the old card moved over what came after it: %v", err)
	}
}

func TestTheWifiOfTheNewCardStays(t *testing.T) {
	card, old := t.TempDir(), newDisk(t).served(t, march).files
	put(t, card, march, statedir.Key)
	kept := func(dir string) seed.Path { return seed.Path(filepath.Join(dir, layout.DiskState, settings)) }
	attic, barn := seed.Wifi{SSID: "Attic", Passphrase: "correct horse"}, seed.Wifi{SSID: "Barn"}
	must(t, seed.Save(kept(card), seed.Seed{House: "New", Wifi: []seed.Wifi{attic}}))
	must(t, seed.Save(kept(old), seed.Seed{House: "Mill", Wifi: []seed.Wifi{barn}}))
	_, err := Order{Part: newGUID(), Found: true}.TakeUp(card, old)
	must(t, err)
	if got, _ := seed.Load(kept(old)); !got.Equal(seed.Seed{House: "Mill", Wifi: []seed.Wifi{attic, barn}}) {
		t.Errorf("got\n%s", seed.Render(got))
	}
}

// Rule: the disk of a box that is damaged is not taken for one without a box.
func TestADamagedBoxIsFound(t *testing.T) {
	for _, left := range []string{"shards/0000000000000001-1.db", statedir.Members} {
		disk := t.TempDir()
		put(t, disk, march, left)
		if err := hasBox(disk); err != nil {
			t.Errorf("with %s alone: %v", left, err)
		}
	}
}
