//go:build night

package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/appliance/appliancetest/corrupt"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// The table under "Damage" in raftnode/DESIGN.md holds for the real program: all files of a row suffer
// one of its harms, while the friends are away; then they come.
func TestTheTableOfDamage(t *testing.T) {
	design, err := os.ReadFile("../../../../raftnode/DESIGN.md")
	rows, unread := corrupt.Table(string(design))
	if err := errors.Join(err, unread); err != nil {
		t.Fatal(err)
	}
	c := cards{circle: newCircle(t, 3), kept: t.TempDir(), files: map[string]sum{}, waiting: map[string]sum{}}
	c.day(1)
	c.copy(c.yesterday(), c.boxes[0].Dir)
	for i := range c.boxes {
		c.start(i)
	}
	c.day(2)
	for i, b := range c.boxes {
		c.copy(filepath.Join(c.kept, boxNames()[i]), b.Dir)
	}
	for i, row := range rows {
		h := row.Harms[i%len(row.Harms)]
		t.Run(fmt.Sprintf("%s/%s", row.Together().Name, h), func(sub *testing.T) {
			c.t = sub
			defer func() { boxproc.StopAll(c.boxes...); c.t = t }()
			c.try(row, h)
		})
	}
}

// cards is a circle with copies of its disks; the first box is the one to be harmed.
type cards struct {
	*circle
	kept    string
	files   map[string]sum // that all houses have
	waiting map[string]sum // that were written while the first was apart
}

// mark is in the circle's records, and in the names of the files.
const mark = "all her programs"

func (c cards) yesterday() string { return filepath.Join(c.kept, "yesterday") }

func (c cards) copy(to, from string) {
	if err := errors.Join(os.RemoveAll(to), corrupt.Copy(to, from)); err != nil {
		c.t.Fatal(err)
	}
}

// day has the first box write, together and then apart; all go off.
func (c cards) day(day uint64) {
	write := func(into map[string]sum, size int64) {
		name := fmt.Sprintf("%s %d %d", mark, day, size)
		into[name] = c.put(0, name, day, size).sum
	}
	maps.Copy(c.files, c.waiting)
	clear(c.waiting)
	c.awaitSafe(0)
	write(c.files, 100)
	write(c.files, 100_000)
	c.awaitSafe(0)
	boxproc.StopAll(c.boxes...)
	c.start(0)
	write(c.waiting, 200)
	write(c.waiting, 300)
	c.boxes[0].Stop()
}

func (c cards) try(row corrupt.Row, h corrupt.Harm) {
	for i, b := range c.boxes {
		c.copy(b.Dir, filepath.Join(c.kept, boxNames()[i]))
	}
	if _, err := (corrupt.Card{Dir: c.boxes[0].Dir, Yesterday: c.yesterday(), Mark: mark}).Suffer(h, row.Together().Kinds); err != nil {
		c.t.Fatal(err)
	}
	files := maps.Clone(c.files)
	maps.Copy(files, c.waiting)
	c.start(0)
	works := c.works(files)
	cell := row.Cells[corrupt.Away]
	if i := slices.Index(cell.Must, status.CodeBytesMissing); i >= 0 { // with friends, said after five minutes
		cell.Must, cell.May = slices.Delete(slices.Clone(cell.Must), i, i+1), append(slices.Clone(cell.May), status.CodeBytesMissing)
	}
	c.wait("it is as the table says", func(context.Context) error {
		return cell.Says(c.faults(), append(corrupt.Away.Usual(), ofThisMachine()...)...)
	})
	if !cell.Works.Allows(works) {
		c.t.Errorf("works: %s; the table has %s", works, cell.Works)
	}
	if row.Keeper {
		return
	}
	if row.Loses {
		files = c.files
	}
	c.start(1)
	c.start(2)
	for i := range c.boxes {
		for name, want := range files {
			c.wait(name+" is at "+boxNames()[i], func(ctx context.Context) error {
				if got, err := c.get(ctx, i, name); got != want {
					return errors.Join(errors.New("not its bytes"), err)
				}
				return nil
			})
		}
	}
	c.writesGoOn()
}

// faults are those of the first box, which may be stuck.
func (c cards) faults() []status.Fault {
	if about, err := c.boxes[0].Box(c.ctx); err == nil && !about.Stuck.IsZero() {
		return []status.Fault{{Code: status.Code(about.Stuck.Code)}}
	}
	return c.report(0).Faults
}

// works tries what a program can do at the first box.
func (c cards) works(files map[string]sum) corrupt.Works {
	read := 0
	for name, want := range files {
		if a, err := c.dav(c.ctx, 0, http.MethodGet, name, nil); err == nil && a.sum == want {
			read++
		}
	}
	a, err := c.dav(c.ctx, 0, http.MethodPut, "after", drawn(9, 70_000))
	return corrupt.Seen(read, len(files), err == nil && a.code == http.StatusCreated)
}

// ofThisMachine is what a box may say of the computer on which the test runs.
func ofThisMachine() []status.Code {
	return []status.Code{status.CodeDiskNearlyFull, status.CodeDiskErrors, status.CodeDiskWorn, status.CodeBetterDisk, status.CodeHot, status.CodeSameHouse}
}
