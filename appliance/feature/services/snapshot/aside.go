package snapshot

import (
	"context"
	"errors"
	"syscall"
	"time"

	"redhen/appliance/feature/services/objects"
)

const (
	// minAsideSeq exceeds the number of every snapshot of the history. JavaScript can represent
	// numbers up to twice as large.
	minAsideSeq    = 1 << 52
	asideRetention = 30 * 24 * time.Hour
)

// setAside stores the unsaved changes of the directory outside the history. It returns
// [objects.ErrFull] while there is no room for them. If they cannot be read, it gives them up,
// because the box could otherwise never catch up.
func (r *Replica) setAside(ctx context.Context) error {
	parent, label, err := r.findLastSaved(ctx)
	if err != nil {
		return err
	}
	r.resetSaver()
	defer r.resetSaver()
	index, err := readIndex(ctx, r.store, parent.seq, hashPage)
	o := object{prefix: asidePrefix, seq: minAsideSeq | r.state.Run%minAsideSeq, metadata: metadata{
		ID: newID(), Previous: parent.ID, ParentSeq: parent.seq, Time: time.Now().UnixMilli(), LabelHash: label.hash(),
	}}
	if err != nil {
		index, o.Previous = nil, 0
	}
	hasChanges, err := r.spoolAside(ctx, o, label, index)
	if hasChanges && o.Previous != 0 && time.Since(time.UnixMilli(parent.Time)) > maxTimeStep {
		r.resetSaver()
		o.Previous = 0 // the changes may be days of work, and must outlive their parent
		hasChanges, err = r.spoolAside(ctx, o, label, nil)
	}
	if hasChanges {
		err = r.saver.upload(ctx, r.store, &Result{})
	}
	if errors.Is(err, syscall.ENOSPC) {
		return errors.Join(objects.ErrFull, err)
	} else if errors.Is(err, errNotSpooled) {
		return ctx.Err()
	}
	return err
}

// findLastSaved returns the newest snapshot that the directory continues, and its label. If the
// store no longer has one, it returns the zero object and the newest label.
func (r *Replica) findLastSaved(ctx context.Context) (parent object, label Label, err error) {
	for o, err := range listObjects(ctx, r.store, deltaPrefix, latest) {
		if err != nil {
			return parent, label, err
		} else if r.state.continues(o) {
			label, _ = readLabel(ctx, r.store, o) // the data matters more than its label
			return o, label, ctx.Err()
		}
	}
	head, _ := Head(ctx, r.store)
	return parent, head.Label, ctx.Err()
}

var errNotSpooled = errors.New("the changes cannot be spooled")

func (r *Replica) spoolAside(ctx context.Context, o object, label Label, index listing) (hasChanges bool, err error) {
	c := newCapture(index, r.dir.SpoolDir)
	u := &upload{o, c}
	r.saver.uploads = append(r.saver.uploads, u)
	l, err := r.readDirectory(ctx, nil, []*capture{c}, nil)
	if err == nil {
		_, err = u.finish(label, l)
	}
	if err != nil {
		return false, errors.Join(errNotSpooled, err)
	}
	return c.changes > 0, nil
}

// pruneSetAside deletes the set-aside snapshots that are old, or whose parent was deleted.
func pruneSetAside(ctx context.Context, store Store, now time.Time) error {
	for o, err := range listObjects(ctx, store, asidePrefix, latest) {
		if err == nil && o.Previous != 0 {
			_, err = findSnapshot(ctx, store, o.ParentSeq)
		}
		if errors.Is(err, ErrNotFound) || err == nil && now.Sub(o.storedAt) > asideRetention {
			err = store.Delete(ctx, o.name())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
