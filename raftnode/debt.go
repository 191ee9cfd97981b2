package raftnode

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
)

// debt is the chunks that one replica should have and has not. It is computed,
// not stored: at a start, after a snapshot, and from every entry applied. A
// replica that owes counts as no copy, and is promoted to nothing.
type debt struct {
	rep    *replica
	wake   chan struct{}
	broken brokenList

	mu      sync.Mutex
	scanned bool   // every content of the state has been looked at
	scan    uint64 // grows when that must be done again
	queue   []owed
	paying  []owed    // those of the queue that are being looked at
	checked time.Time // when forgive looked last
}

// owed is one content that may lack chunks, and who had them when it was proposed.
type owed struct {
	content manifest.Content
	holders []ident.BoxID
	index   uint64 // of its entry; zero when it was found in the state
	old     bool   // it could not be had at the first try
}

// forgiveEvery is how often the whole state is read for debts that cannot be paid.
const forgiveEvery = 5 * time.Minute

func newDebt(rep *replica) *debt { return &debt{rep: rep, wake: make(chan struct{}, 1)} }

// expect notes a content that the entry at index brings.
func (d *debt) expect(index uint64, c *manifest.Content, holders []ident.BoxID) {
	if c == nil || len(c.Chunks) == 0 || d.rep.contents.hasAll(c.Chunks) && c.Depth == 0 {
		return
	}
	d.mu.Lock()
	first := d.scanned && len(d.queue)+len(d.paying) == 0
	d.queue = append(d.queue, owed{content: *c, holders: holders, index: index})
	d.mu.Unlock()
	d.kick()
	if first {
		d.rep.mail.put(func() { d.rep.loop.tellComplete(d.rep) })
	}
}

// rescan has everything looked at again.
func (d *debt) rescan() {
	d.mu.Lock()
	d.scanned = false
	d.scan++
	d.checked = time.Time{}
	d.mu.Unlock()
	d.kick()
}

func (d *debt) kick() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// owes reports whether chunks may be missing here.
func (d *debt) owes() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.scanned || len(d.queue)+len(d.paying) > 0
}

// wholeTo returns up to which entry every chunk is here, at most applied; zero while
// something is owed of which no entry is known.
func (d *debt) wholeTo(applied uint64) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.scanned {
		return 0
	}
	for _, list := range [][]owed{d.queue, d.paying} {
		for _, o := range list {
			applied = min(applied, max(o.index, 1)-1)
		}
	}
	return applied
}

// run pays until ctx ends. What cannot be had now is tried again later.
func (d *debt) run(ctx context.Context) {
	wait := time.Duration(0)
	for {
		var again <-chan time.Time
		if wait > 0 {
			again = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		case <-again:
		}
		wait = 0
		d.forgive()
		if !d.look() || !d.pay(ctx) {
			wait = debtRetry
		}
	}
}

// recheck has forgive look at its next chance.
func (d *debt) recheck() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.checked = time.Time{}
}

// forgive drops old debts of contents that have ended: nobody may have them any more.
func (d *debt) forgive() {
	ended := map[manifest.Print]bool{}
	applied := d.rep.Applied()
	due := func(o owed) bool { return o.old && o.index <= applied }
	d.mu.Lock()
	if time.Since(d.checked) >= forgiveEvery {
		for _, o := range d.queue {
			if due(o) {
				ended[o.content.Print()], d.checked = true, time.Now()
			}
		}
	}
	d.mu.Unlock()
	if len(ended) == 0 {
		return
	}
	err := d.rep.State.View(func(r kv.Reader) error {
		v := catalog.View{Reader: r}
		if v.Emptying() {
			d.recheck()
		}
		for c := range v.Contents() {
			if len(c.Chunks) > 0 {
				delete(ended, c.Print())
			}
		}
		return nil
	})
	if err != nil {
		return // all is owed still
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = slices.DeleteFunc(d.queue, func(o owed) bool { return due(o) && ended[o.content.Print()] })
}

// look goes through the whole state once if that is due.
func (d *debt) look() bool {
	d.mu.Lock()
	due, scan := !d.scanned, d.scan
	d.mu.Unlock()
	if !due {
		return true
	}
	var missing []owed
	err := d.rep.State.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).Contents() {
			if len(c.Chunks) > 0 && (c.Depth > 0 || !d.rep.contents.hasAll(c.Chunks)) {
				missing = append(missing, owed{content: c})
			}
		}
		return nil
	})
	if err != nil {
		d.rep.health.trouble(d.rep.Shard, err)
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = append(d.queue, missing...)
	d.scanned = d.scan == scan
	return d.scanned
}

// pay fetches what is missing; false when something is still owed.
func (d *debt) pay(ctx context.Context) bool {
	d.mu.Lock()
	queue := d.queue
	d.queue, d.paying = nil, queue
	d.mu.Unlock()
	var left []owed
	for i, o := range queue {
		if err := d.fetch(ctx, o); err != nil {
			if errors.Is(err, chunk.ErrFull) && !o.old {
				d.rep.on.wantsRoom()
			}
			o.old = true
			left = append(left, o)
			if ctx.Err() != nil {
				left = append(left, queue[i+1:]...)
				break
			}
			d.rep.log.Debug("chunks owed", "shard", d.rep.Shard, "err", err)
		}
	}
	d.mu.Lock()
	d.queue = append(left, d.queue...)
	d.paying = nil
	done := len(d.queue) == 0
	d.mu.Unlock()
	if done && len(queue) > 0 {
		d.rep.log.Info("chunks complete", "shard", d.rep.Shard, "contents", len(queue))
	}
	d.rep.changed()
	d.rep.mail.put(func() { d.rep.loop.tellComplete(d.rep) })
	return len(left) == 0
}

// fetch brings all chunks of a content here.
func (d *debt) fetch(ctx context.Context, o owed) error {
	r := d.rep
	if o.old && r.on.roomPromised() {
		return chunk.ErrFull
	}
	if o.old && r.contents.lacksRoomFor(o.content) { // else it would cross the line again and again
		return chunk.ErrFull
	}
	from := r.circle.sources(d.rep.Shard, o.holders)
	if o.content.Depth > 0 { // first those that list the others
		if err := r.contents.bring(ctx, from, o.content.Chunks); err != nil {
			return err
		}
	}
	var batch []chunk.Hash
	for h, err := range manifest.Walk(ctx, o.content, r.contents.getLocal) {
		if err != nil {
			return err
		}
		if batch = append(batch, h); len(batch) == debtBatch {
			if err := r.contents.bring(ctx, from, batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	return r.contents.bring(ctx, from, batch)
}

// replaced is told that a snapshot took the place of a replica's state.
func (r *replica) replaced() {
	if r.Shard == ident.CircleShard {
		r.on.circleNews()
		return
	}
	r.debt.rescan()
}
