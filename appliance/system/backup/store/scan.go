package store

import (
	"cmp"
	"context"
	"encoding/hex"
	"io/fs"
	"os"
	"path"
	"slices"

	"redhen/appliance/system/backup/format"
)

// load reads the index file and compares it with the directory.
func (d *Dir) load(ctx context.Context) error {
	f, err := d.fs.OpenFile(path.Join(d.dir, indexFile), os.O_RDONLY)
	if err == nil {
		size, _ := f.Size() // after an error, the appended batches count as lost
		d.index = readIndex(f, size)
		f.Close()
	} else if ignore(err, fs.ErrNotExist) != nil && !isDamaged(err) {
		return err
	}
	// Without a journal, a file of an interrupted batch may read correctly although its clusters are
	// marked as free. Later writes would then overwrite it.
	discardsUnknown := d.index != nil && d.wasInterrupted && d.fileSystem.clusterSize > 0
	d.index = cmp.Or(d.index, &index{})
	d.mu.Lock() // updateStatus uses its temporary file under mu
	for _, file := range []string{path.Join(d.dir, indexFile), path.Join(d.dir, statusFile), d.headerPath(d.index.Described)} {
		_ = d.remove(file + temporarySuffix) // for the same reason, this must precede any write
	}
	d.mu.Unlock()
	if err := d.scan(ctx, discardsUnknown); err != nil {
		return err
	}
	d.wasInterrupted = false
	return nil
}

// scan brings the index in line with the directory. An object that the index does not know is read,
// and removed if it is damaged. After an error, the index must be loaded again.
func (d *Dir) scan(ctx context.Context, discardsUnknown bool) error {
	isOutdated, err := d.scanHeaders()
	var found []object
	for prefix := 0; prefix < len(d.index.objects) && err == nil; prefix++ {
		var more []object
		more, err = d.scanPrefix(ctx, byte(prefix), discardsUnknown && !isOutdated)
		if found = append(found, more...); len(found) >= maxBatchObjects {
			found, err = nil, cmp.Or(err, d.syncObjects(found))
		}
	}
	if err = cmp.Or(err, d.syncObjects(found)); err != nil {
		d.index = nil
		return err
	}
	if x := d.index; isOutdated { // any snapshot may need any object, so the 30 days start again for all
		for o := range x.all() {
			o.state, o.firstDay, o.lastDay = live, dayOf(x.Clock), dayOf(x.Clock)
		}
		for i := range x.Snapshots {
			x.Snapshots[i].Clock = x.Clock
		}
		x.Described, x.fileSize = 0, 0
	}
	d.recount()
	return nil
}

// scanHeaders updates the list of snapshots, and reports whether the index did not know one.
func (d *Dir) scanHeaders() (isOutdated bool, _ error) {
	numbers, err := d.headerNumbers()
	known := d.index.Snapshots
	d.index.Snapshots = nil
	for _, n := range numbers {
		s := snapshot{Number: n}
		if at, ok := slices.BinarySearchFunc(known, n, func(s snapshot, n int) int { return s.Number - n }); ok {
			s = known[at]
		} else {
			header, _ := d.readFile(d.headerPath(n), format.MaxHeaderSize) // only for the quota
			s.Size, isOutdated = int64(len(header)), true
		}
		d.index.Snapshots = append(d.index.Snapshots, s)
	}
	return isOutdated, err
}

// scanPrefix scans one directory of objects, and returns those that it has added to the index.
func (d *Dir) scanPrefix(ctx context.Context, prefix byte, discardsUnknown bool) (added []object, _ error) {
	files, err := d.fs.ReadDir(d.prefixDir(prefix))
	if ignore(err, fs.ErrNotExist) != nil {
		return nil, err
	}
	var names []format.Name
	for _, file := range files {
		if b, _ := hex.DecodeString(file); len(b) == len(format.Name{}) && b[0] == prefix && hex.EncodeToString(b) == file {
			names = append(names, format.Name(b))
		}
	}
	d.index.forget(prefix, func(o object) bool {
		_, exists := slices.BinarySearchFunc(names, o.name, format.Name.Compare)
		if !exists && o.state == live {
			d.countDropped()
		}
		return !exists
	})
	for _, name := range slices.DeleteFunc(names, d.index.has) {
		data, err := d.Reader.Get(ctx, name)
		if discardsUnknown || isDamaged(err) {
			err = d.remove(d.objectPath(name))
		} else if err == nil {
			added = append(added, newObject(name, len(data)))
			d.index.add(added[len(added)-1])
			d.index.fileSize = 0
		}
		if ignore(err, fs.ErrNotExist) != nil {
			return nil, err
		}
	}
	return added, ctx.Err()
}

// recount computes the usage from the index.
func (d *Dir) recount() {
	x := d.index
	var total, objects int64
	for o := range x.all() {
		total, objects = total+d.fileSystem.cost(o.size()), objects+1
	}
	for _, s := range x.Snapshots {
		total += d.fileSystem.cost(s.Size)
	}
	hasLost := x.hasLostTooMuch()
	d.mu.Lock()
	defer d.mu.Unlock()
	u := &d.status.Usage
	u.Bytes, u.Objects, u.Snapshots, u.HasLostTooMuch = total, objects, len(x.Snapshots), hasLost
}
