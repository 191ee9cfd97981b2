package store

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"time"

	"redhen/appliance/feature/backups/format"
)

// scrubInterval is the time after which the next prefix is due, so that a round takes 30 days.
const scrubInterval = 30 * day / 256

// Maintain prunes, and then scrubs the share of the objects that is due. Call it after each commit.
// Senders can continue while it scrubs. If ctx ends, the next call resumes.
func (d *Dir) Maintain(ctx context.Context) error {
	return cmp.Or(d.Prune(ctx), d.scrub(ctx, 0))
}

// Scrub reads all files and sets the damaged ones aside, which [Usage.Dropped] counts.
func (d *Dir) Scrub(ctx context.Context) error { return d.scrub(ctx, 256) }

// scrub checks the headers and the prefixes that are due, but at least the given number.
func (d *Dir) scrub(ctx context.Context, atLeast int) error {
	err := d.exclusively(ctx, false, func() error { return cmp.Or(d.retrySuspects(ctx), d.scrubHeaders()) })
	d.mu.Lock()
	first, due := int(d.status.NextScrub), max(d.status.ScrubsDue, atLeast)
	d.mu.Unlock()
	done, deadline := 0, time.Now().Add(cmp.Or(d.cfg.MaxScrubTime, maxClock))
	for err == nil && done < due && (done < max(atLeast, 1) || time.Now().Before(deadline)) {
		if err = d.scrubPrefix(ctx, byte(first+done)); err == nil {
			done++
		}
	}
	if done == 0 {
		return err
	}
	return cmp.Or(err, d.updateStatus(func(s *status) { s.NextScrub, s.ScrubsDue = byte(first+done), max(s.ScrubsDue-done, 0) }))
}

func (d *Dir) scrubHeaders() (err error) {
	for i := range d.index.Snapshots {
		if s := &d.index.Snapshots[i]; !s.IsSuspect {
			err = cmp.Or(err, d.checkHeader(s))
		}
	}
	d.recount()
	return err
}

func (d *Dir) scrubPrefix(ctx context.Context, prefix byte) error {
	var objects []object
	err := d.exclusively(ctx, false, func() error {
		objects = slices.DeleteFunc(slices.Clone(d.index.objects[prefix]), func(o object) bool { return o.isAbsent })
		return nil
	})
	for i := 0; i < len(objects) && err == nil; i++ {
		if _, err = d.readObject(ctx, objects[i].name); isDamaged(err) {
			err = d.dropIfDamaged(ctx, objects[i].name)
		}
		err = ignore(err, fs.ErrNotExist) // it may have been pruned meanwhile
	}
	return err
}

// dropIfDamaged reads an object again while nobody writes it, and sets it aside if it is damaged.
func (d *Dir) dropIfDamaged(ctx context.Context, name format.Name) error {
	return d.exclusively(ctx, false, func() error { return d.dropObjectIfDamaged(ctx, name) })
}

// dropObjectIfDamaged is like dropIfDamaged for a caller that holds the gate.
func (d *Dir) dropObjectIfDamaged(ctx context.Context, name format.Name) error {
	_, err := d.readObject(ctx, name)
	if !isDamaged(err) || !d.index.has(name) { // a scan deals with an unknown file
		return ignore(err, fs.ErrNotExist)
	}
	if err := d.setSuspectAside(name, err); err != nil {
		return err
	}
	d.countDropped()
	d.recount()
	return nil
}

func (d *Dir) countDropped() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.status.Dropped++
}
