package store

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/i18n"
)

// maxAsideFiles keeps the history within one frame of the index. Senders can use up only half of it.
const maxAsideFiles = 50_000

var errNoSlot = i18n.Wrap("too many files are set aside: %w", format.ErrDamaged)

// asideFile is the bookkeeping for an object's file that was unreadable or replaced. The file stays
// in its directory, and its name gains a dot and a slot number.
type asideFile struct {
	Units             uint16 // see [object]
	FirstDay, LastDay uint16 // of the commits that may need it
	Since             time.Duration
	// IsReplaced means that a sender has rejected the content, so the file is never moved back.
	// IsUnconfirmed means that this still counts towards holding pruning.
	IsReplaced    bool `json:",omitempty"`
	IsUnconfirmed bool `json:",omitempty"`
}

// object returns the size and the days of the file.
func (a asideFile) object() object {
	return object{units: a.Units, firstDay: a.FirstDay, lastDay: a.LastDay}
}

func withSlot(file string, slot int) string { return file + "." + strconv.Itoa(slot) }

// parseObjectFile parses the base name of an object's file. The slot is 0 unless it is set aside.
func parseObjectFile(file string) (name format.Name, slot int, ok bool) {
	digits, suffix, hasSuffix := strings.Cut(file, ".")
	b, _ := hex.DecodeString(digits)
	if len(b) != len(name) || hex.EncodeToString(b) != digits {
		return name, 0, false
	}
	if !hasSuffix {
		return format.Name(b), 0, true
	}
	slot, _ = strconv.Atoi(suffix)
	return format.Name(b), slot, slot >= 1 && slot <= format.MaxSetAside && file == withSlot(digits, slot)
}

// GetSetAside implements [format.VersionSource].
func (r *Reader) GetSetAside(ctx context.Context, name format.Name, slot int) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.readFile(withSlot(r.objectPath(name), slot), format.MaxObjectSize)
}

// fallBack returns the first readable version of an object that was set aside, or else cause.
func (r *Reader) fallBack(ctx context.Context, name format.Name, cause error) ([]byte, error) {
	for slot := 1; slot <= format.MaxSetAside; slot++ {
		data, err := r.GetSetAside(ctx, name, slot)
		if err == nil {
			return data, nil
		}
	}
	return nil, cause
}

// Replace implements [format.Replacer]. Repeating a call has no further effect.
func (d *Dir) Replace(ctx context.Context, name format.Name, data []byte) error {
	if len(data) > format.MaxObjectSize {
		return fmt.Errorf("store object of %d bytes: %w", len(data), fs.ErrInvalid)
	}
	vacate := func() error {
		old, err := d.readObject(ctx, name)
		if !d.index.has(name) || err == nil && bytes.Equal(old, data) {
			return nil
		}
		if d.freeBytes() < d.fileSystem.cost(int64(len(data))+sizeUnit) {
			return fmt.Errorf("replace object in %s: %w", d.dir, format.ErrFull)
		}
		defer d.recount()
		err = d.setAside(name, true)
		if errors.Is(err, fs.ErrNotExist) {
			d.index.markAbsent(name)
			return nil
		}
		return err
	}
	err := d.withRoom(ctx, nil, func() error { return d.exclusively(ctx, false, vacate) })
	if err != nil {
		return err
	}
	return d.Put(ctx, name, data)
}

// setAside moves the file of an object that the index lists to a free slot.
func (d *Dir) setAside(name format.Name, isReplaced bool) error {
	x := d.index
	slot := x.freeSlot(name)
	if slot == 0 || len(x.Aside) >= maxAsideFiles || isReplaced && len(x.Aside) >= maxAsideFiles/2 {
		return errNoSlot
	}
	d.advanceClock()
	file := d.objectPath(name)
	if err := d.rename(file, withSlot(file, slot)); err != nil {
		return err
	}
	o := x.lookUp(name)
	x.putAside(withSlot(name.String(), slot), asideFile{
		Units:         o.units,
		FirstDay:      o.firstDay,
		LastDay:       o.lastDay,
		Since:         x.Clock + minClockStep,
		IsReplaced:    isReplaced,
		IsUnconfirmed: isReplaced,
	})
	x.markAbsent(name)
	return nil
}

// setSuspectAside sets aside an object that failed to be read with the error cause. If no slot is
// free, it removes a file with a wrong checksum, but never one that the disk could not read.
func (d *Dir) setSuspectAside(name format.Name, cause error) error {
	err := d.setAside(name, false)
	if errors.Is(err, errNoSlot) && errors.Is(cause, format.ErrDamaged) {
		d.index.markAbsent(name)
		return d.remove(d.objectPath(name))
	}
	return err
}

// freeSlot returns the first free slot of an object, or 0.
func (x *index) freeSlot(name format.Name) int {
	for slot := 1; slot <= format.MaxSetAside; slot++ {
		if _, isUsed := x.Aside[withSlot(name.String(), slot)]; !isUsed {
			return slot
		}
	}
	return 0
}

func (x *index) putAside(file string, a asideFile) {
	if x.Aside == nil {
		x.Aside = map[string]asideFile{}
	}
	x.Aside[file] = a
	x.fileSize = 0
}

// asidePath returns the path of a file in [history.Aside].
func (d *Dir) asidePath(file string) string {
	name, _, _ := parseObjectFile(file) // readIndex and scan have checked it
	return path.Join(d.prefixDir(name[0]), file)
}

// adoptAside adds a file that a scan has found to the index. If it is new there, any earlier backup
// may need it, and its 30 days start again.
func (d *Dir) adoptAside(file string) {
	x := d.index
	if _, isKnown := x.Aside[file]; isKnown || len(x.Aside) >= maxAsideFiles {
		return
	}
	var size int64 // only for the quota
	if f, err := d.fs.OpenFile(d.asidePath(file), os.O_RDONLY); err == nil {
		size, _ = f.Size()
		f.Close()
	}
	units := newObject(format.Name{}, int(min(size, format.MaxObjectSize))).units
	x.putAside(file, asideFile{Units: units, LastDay: dayOf(x.Clock), Since: x.Clock})
}

// retrySuspects reads the suspect headers again, and the suspect objects that nothing has replaced.
// It moves back those that are intact.
func (d *Dir) retrySuspects(ctx context.Context) error {
	x := d.index
	if len(x.Aside) == 0 && d.Usage().Snapshots == len(x.Snapshots) {
		return nil
	}
	defer d.recount()
	for i := range x.Snapshots {
		if !x.Snapshots[i].IsSuspect {
			continue
		}
		if err := d.checkHeader(&x.Snapshots[i]); err != nil {
			return err
		}
	}
	for file, a := range maps.Clone(x.Aside) {
		name, slot, _ := parseObjectFile(file)
		if a.IsReplaced || x.has(name) {
			continue
		}
		data, err := d.GetSetAside(ctx, name, slot)
		if err != nil {
			continue
		}
		if err := d.rename(d.asidePath(file), d.objectPath(name)); err != nil {
			return err
		}
		o := newObject(name, len(data))
		o.state = released
		o.firstDay = a.FirstDay
		o.lastDay = dayOf(x.Clock)
		x.add(o)
		delete(x.Aside, file)
		x.fileSize = 0
	}
	return ctx.Err()
}

// checkHeader reads a header. It sets a damaged one aside, and moves back one that is intact again.
func (d *Dir) checkHeader(s *snapshot) error {
	file := d.headerPath(s.Number)
	_, err := d.readFile(file, format.MaxHeaderSize)
	if isDamaged(err) {
		_, err = d.readFile(file, format.MaxHeaderSize)
	}
	isSuspect := err != nil
	switch {
	case isDamaged(err):
		err = d.rename(file, withSlot(file, 1))
		if err == nil {
			d.countDropped()
		}
	case errors.Is(err, fs.ErrNotExist):
		_, err = d.readFile(withSlot(file, 1), format.MaxHeaderSize)
		isSuspect = err != nil
		if isSuspect {
			err = nil
		} else {
			err = d.rename(withSlot(file, 1), file)
		}
	}
	if err == nil && s.IsSuspect != isSuspect {
		s.IsSuspect = isSuspect
		d.index.fileSize = 0
	}
	return err
}
