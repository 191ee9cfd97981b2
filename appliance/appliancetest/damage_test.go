//go:build long

package appliancetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/appliancetest/corrupt"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier"
)

// marked is the person whose files are looked at. Her name is in the circle's records, and in the names of her files.
const marked = "zenobia"

// The table under "Damage" in raftnode/DESIGN.md says what whole boxes do.
func TestTheTableOfDamage(t *testing.T) {
	design, err := os.ReadFile("../../raftnode/DESIGN.md")
	must(t, err)
	rows, err := corrupt.Table(string(design))
	must(t, err)
	one, three := makeCards(t, 1), makeCards(t, 3)
	for i, row := range rows {
		for _, c := range cellsOf(row, i) {
			t.Run(fmt.Sprintf("%s/%s/%s", c.subject.Name, c.harm, c.company), func(t *testing.T) {
				if c.cards = three; c.company == corrupt.Alone {
					c.cards = one
				}
				synctest.Test(t, c.walk)
			})
		}
	}
}

// cards are the disks of a circle that is off; the first box is the one to be harmed.
type cards struct {
	dir     string
	boxes   int
	until   time.Time         // it ran
	files   map[string][]byte // that all houses have
	waiting map[string][]byte // that were written while the first was apart
}

func (c *cards) yesterday() string { return filepath.Join(c.dir, "yesterday") }

// world has boxes that are off, at the same addresses each time.
func (c *cards) world(t *testing.T) *appliancetest.World {
	w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 5 * time.Millisecond}})
	for _, name := range []string{"oak", "mill", "hill"}[:c.boxes] {
		w.Off(name, name+" house", w.Net.Spot())
	}
	return w
}

// makeCards has a circle live for two days.
func makeCards(t *testing.T, boxes int) *cards {
	c := &cards{dir: t.TempDir(), boxes: boxes, files: map[string][]byte{}, waiting: map[string][]byte{}}
	synctest.Test(t, func(t *testing.T) {
		w := c.world(t)
		oak := w.Boxes()[0]
		oak.Start()
		oak.Found("Henhouse", "ada")
		for _, b := range w.Boxes()[1:] {
			b.Start()
			b.Join(oak, b.Name+"er")
		}
		oak.AddAccount(marked)
		w.Until("the level has risen", 10*time.Minute, func() bool { return oak.Node().Level() > 1 })
		c.day(w, 1)
		must(t, corrupt.Copy(c.yesterday(), oak.Dir))
		oak.Start()
		c.day(w, 2)
		for _, b := range w.Boxes() {
			b.Stop()
			must(t, corrupt.Copy(filepath.Join(c.dir, b.Name), b.Dir))
		}
		c.until = time.Now()
	})
	return c
}

// day has the first box write, together and then apart, and go off.
func (c *cards) day(w *appliancetest.World, day byte) {
	oak := w.Boxes()[0]
	write := func(into map[string][]byte, size int) {
		name := fmt.Sprintf("/%s %d %d", marked, day, size)
		into[name] = random(day, size)
		oak.Write(marked, name, into[name])
	}
	w.AwaitComplete(c.boxes, 5*time.Minute)
	maps.Copy(c.files, c.waiting)
	clear(c.waiting)
	oak.Invite()
	write(c.files, 100)
	write(c.files, 100_000)
	time.Sleep(2 * time.Minute) // simulated: notes are written
	if c.boxes > 1 {
		oak.Spot.Cut(true)
		time.Sleep(15 * time.Second)
		write(c.waiting, 200)
		write(c.waiting, 300)
	}
	oak.Stop()
}

// cell is one thing to try.
type cell struct {
	*cards
	row     corrupt.Row
	subject corrupt.Subject
	harm    corrupt.Harm
	company corrupt.Company
}

// cellsOf returns what is tried of the nth row.
func cellsOf(row corrupt.Row, n int) (list []cell) {
	subjects := []corrupt.Subject{row.Together()}
	if testtier.Night {
		subjects = row.Subjects
	}
	for _, s := range subjects {
		for _, h := range row.Harms {
			for _, company := range corrupt.Companies() {
				if row.Cells[company].Works != corrupt.NoFile {
					list = append(list, cell{row: row, subject: s, harm: h, company: company})
				}
			}
		}
	}
	if !testtier.Night {
		return list[n*7%len(list):][:1] // 7 shares no factor with the number of cells
	}
	return list
}

func (c cell) walk(t *testing.T) {
	time.Sleep(time.Until(c.until) + time.Minute) // simulated
	w := c.world(t)
	for _, b := range w.Boxes() {
		must(t, corrupt.Copy(b.Dir, filepath.Join(c.dir, b.Name)))
	}
	oak, friends := w.Boxes()[0], w.Boxes()[1:]
	changed, err := corrupt.Card{Dir: oak.Dir, Yesterday: c.yesterday(), Mark: marked}.Suffer(c.harm, c.subject.Kinds)
	if must(t, err); !changed {
		t.Skip("that leaves the file as it is")
	}
	if c.company == corrupt.There {
		startAll(friends)
	}
	oak.Start()
	mustNotBeNew(t, oak)
	time.Sleep(20 * time.Second)
	want := c.atOnce(t, oak)
	if c.company == corrupt.Away {
		startAll(friends)
	}
	if c.company != corrupt.Alone && !c.row.Keeper {
		mustHeal(t, w, want)
	}
}

func startAll(boxes []*appliancetest.Box) {
	for _, b := range boxes {
		b.Start()
	}
}

func mustNotBeNew(t *testing.T, b *appliancetest.Box) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if b.Circle().Found(ctx, "Foxhole", b.Place(), appliancetest.PersonOf("fox")) == nil {
		t.Fatal("a stranger has claimed the box")
	}
}

// atOnce holds the box against the table, and returns the files that must be everywhere in the end.
func (c cell) atOnce(t *testing.T, b *appliancetest.Box) map[string][]byte {
	files := maps.Clone(c.files)
	maps.Copy(files, c.waiting)
	read, unread := readAll(t, b, files)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	after := random(9, 70_000)
	_, unwritten := b.TryWrite(ctx, marked, "/after", after)
	if got, want := corrupt.Seen(read, len(files), unwritten == nil), c.row.Cells[c.company].Works; !want.Allows(got) {
		t.Errorf("works: %s; the table has %s\nreading: %v\nwriting: %v", got, want, unread, unwritten)
	}
	c.mustSay(t, b)
	if c.row.Loses {
		files = maps.Clone(c.files)
	}
	if unwritten == nil {
		files["/after"] = after
	}
	return files
}

// mustSay gives the box six minutes to say what the table has, and nothing else.
func (c cell) mustSay(t *testing.T, b *appliancetest.Box) {
	var err error
	for range 72 {
		time.Sleep(5 * time.Second) // simulated
		if err = c.row.Cells[c.company].Says(faultsAt(t, b), c.company.Usual()...); err == nil {
			return
		}
	}
	t.Error(err)
}

// readAll returns how many of the files can be read. None may have other bytes.
func readAll(t *testing.T, b *appliancetest.Box, files map[string][]byte) (read int, unread error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	fs, err := b.Files(ctx, marked)
	if err != nil {
		return 0, err
	}
	for name, want := range files {
		var got bytes.Buffer
		f, err := fs.Open(ctx, name)
		if err == nil {
			_, err = got.ReadFrom(f)
			f.Close()
		}
		if err != nil {
			unread = errors.Join(unread, fmt.Errorf("%s: %w", name, err))
		} else if read++; !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%s has other bytes at %s", name, b.Name)
		}
	}
	return read, unread
}

// mustHeal waits until all houses have equal states, and the first has all files on its own disk.
func mustHeal(t *testing.T, w *appliancetest.World, files map[string][]byte) {
	oak, friends := w.Boxes()[0], w.Boxes()[1:]
	w.Until("all are whole, with equal states", 5*time.Minute, func() bool {
		time.Sleep(time.Second) // simulated
		return !slices.ContainsFunc(friends, func(b *appliancetest.Box) bool { return !sameStates(b, oak) }) && w.Complete(3)
	})
	oak.Spot.Cut(true)
	if _, err := readAll(t, oak, files); err != nil {
		t.Errorf("healed, and lacks %v", err)
	}
}
