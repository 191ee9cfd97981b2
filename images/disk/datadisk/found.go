package datadisk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// old is a data disk of another card, or another card itself.
type old struct {
	Target
	part string // as Order.Part
}

// contents is what was seen on a partition.
type contents struct {
	box   bool // the state of a box that is in a circle
	last  time.Time
	bytes int64
}

// Found are the disks and cards with the data of a box that ran from another card.
func (b *Box) Found() (all []Target) {
	for _, o := range b.olds() {
		all = append(all, o.Target)
	}
	return all
}

// GoOn orders that the box is, from the next start, the one whose data a disk has. Nothing
// on the disk is erased; what the card has is removed then, so this is for a box that
// belongs to nobody yet. An error is a *flash.Refusal, or the card does not work.
func (b *Box) GoOn(device string) (Target, error) {
	if !b.busy.TryLock() {
		return Target{}, refuse(Busy, nil, "A disk is being made ready already. Nothing else was changed. Wait until that is done.")
	}
	defer b.busy.Unlock()
	for _, o := range b.olds() {
		if o.Device == device {
			return o.Target, Order{Part: o.part, Words: o.Name, Found: true}.Write(b.Card)
		}
	}
	return Target{}, refuse(Missing, []any{"device", device}, "There is no disk %s with the data of a box. Nothing was changed. Is it plugged in?", device)
}

func (b *Box) olds() (all []old) {
	if _, ok, err := Read(b.Card); ok || err != nil {
		return nil
	}
	b.looking.Lock() // a disk that is looked into is in use
	defer b.looking.Unlock()
	seen := map[string]contents{}
	for _, p := range dataParts(b.Disks, orElse(b.Dev, "/dev")) {
		c, known := b.seen[p.device+p.id]
		if !known {
			c = b.lookInto(p.device)
		}
		if seen[p.device+p.id] = c; c.box {
			d := p.disk
			all = append(all, old{Target{Device: "/dev/" + d.Name, Name: named(d), Words: flash.Describe(d), Size: d.Size, Box: true, Last: c.last, Kept: c.bytes}, p.id})
		}
	}
	b.seen = seen
	return all
}

// lookInto tells what a partition has. One that cannot be read may have a box: it is offered,
// and the start that tries it says what is wrong.
func (b *Box) lookInto(device string) contents {
	visit := b.Visit
	if visit == nil {
		visit = mounted
	}
	c := contents{box: true}
	_ = visit(device, func(dir string) {
		state := filepath.Join(dir, layout.DiskState)
		use, _ := disk.Use(dir) // zero: not known
		c = contents{hasBox(dir) == nil, LastUsed(state), use.Used}
	})
	return c
}

// mounted shows the files of a partition, for reading. The kernel finishes first what a power
// cut left in its journal, as any start would.
func mounted(device string, look func(dir string)) error {
	dir, err := os.MkdirTemp("", "redhen-disk-")
	if err != nil {
		return err
	}
	err = syscall.Mount(device, dir, "ext4", syscall.MS_RDONLY|syscall.MS_NOSUID|syscall.MS_NODEV|syscall.MS_NOEXEC, "")
	if err == nil {
		look(dir)
		err = syscall.Unmount(dir, syscall.MNT_DETACH)
	}
	return errors.Join(err, os.Remove(dir))
}
