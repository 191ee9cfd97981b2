package raftnode

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// missing is the chunks that one replica should have and has not. It is computed,
// not stored: at a start, after a snapshot, and from every entry applied. A
// replica that misses any counts as no copy, and is promoted to nothing.
type missing struct {
	rep    *replica
	wake   chan struct{}
	broken brokenList

	mu       sync.Mutex
	scanned  bool   // every content of the state has been looked at
	scan     uint64 // grows when that must be done again
	queue    []wanted
	fetching []wanted  // those of the queue that are being looked at
	checked  time.Time // when prune looked last
}

// wanted is one content that may lack chunks, and who had them when it was proposed.
type wanted struct {
	content manifest.Content
	holders []ident.BoxID
	index   uint64 // of its entry; zero when it was found in the state
	old     bool   // it could not be had at the first try
}

// pruneEvery is how often the whole state is read for what cannot be had.
const pruneEvery = 5 * time.Minute

func newMissing(rep *replica) *missing { return &missing{rep: rep, wake: make(chan struct{}, 1)} }

// expect notes a content that the entry at index brings.
func (m *missing) expect(index uint64, c *manifest.Content, holders []ident.BoxID) {
	if c == nil || len(c.Chunks) == 0 || m.rep.contents.hasAll(c.Chunks) && c.Depth == 0 {
		return
	}
	m.mu.Lock()
	first := m.scanned && len(m.queue)+len(m.fetching) == 0
	m.queue = append(m.queue, wanted{content: *c, holders: holders, index: index})
	m.mu.Unlock()
	m.kick()
	if first {
		m.rep.mail.put(func() { m.rep.loop.tellComplete(m.rep) })
	}
}

// rescan has everything looked at again.
func (m *missing) rescan() {
	m.mu.Lock()
	m.scanned = false
	m.scan++
	m.checked = time.Time{}
	m.mu.Unlock()
	m.kick()
}

func (m *missing) kick() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// any reports whether chunks may be missing here.
func (m *missing) any() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.scanned || len(m.queue)+len(m.fetching) > 0
}

// completeTo returns up to which entry every chunk is here, at most applied; zero while
// something is missing of which no entry is known.
func (m *missing) completeTo(applied uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.scanned {
		return 0
	}
	for _, list := range [][]wanted{m.queue, m.fetching} {
		for _, o := range list {
			applied = min(applied, max(o.index, 1)-1)
		}
	}
	return applied
}

// run fetches until ctx ends. What cannot be had now is tried again later.
func (m *missing) run(ctx context.Context) {
	wait := time.Duration(0)
	for {
		var again <-chan time.Time
		if wait > 0 {
			again = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-again:
		}
		wait = 0
		m.prune()
		if !m.look() || !m.fetchAll(ctx) {
			wait = retrySlow
		}
	}
}

// recheck has prune look at its next chance.
func (m *missing) recheck() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.checked = time.Time{}
}

// prune drops contents that were asked for in vain and have ended since: nobody may have them any more.
func (m *missing) prune() {
	ended := map[manifest.Print]bool{}
	applied := m.rep.Applied()
	due := func(o wanted) bool { return o.old && o.index <= applied }
	m.mu.Lock()
	if time.Since(m.checked) >= pruneEvery {
		for _, o := range m.queue {
			if due(o) {
				ended[o.content.Print()], m.checked = true, time.Now()
			}
		}
	}
	m.mu.Unlock()
	if len(ended) == 0 {
		return
	}
	err := m.rep.State.View(func(r kv.Reader) error {
		v := catalog.View{Reader: r}
		if v.Emptying() {
			m.recheck()
		}
		for c := range v.Contents() {
			if len(c.Chunks) > 0 {
				delete(ended, c.Print())
			}
		}
		return nil
	})
	if err != nil {
		return // all is wanted still
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queue = slices.DeleteFunc(m.queue, func(o wanted) bool { return due(o) && ended[o.content.Print()] })
}

// look goes through the whole state once if that is due.
func (m *missing) look() bool {
	m.mu.Lock()
	due, scan := !m.scanned, m.scan
	m.mu.Unlock()
	if !due {
		return true
	}
	var found []wanted
	err := m.rep.State.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).Contents() {
			if len(c.Chunks) > 0 && (c.Depth > 0 || !m.rep.contents.hasAll(c.Chunks)) {
				found = append(found, wanted{content: c})
			}
		}
		return nil
	})
	if err != nil {
		m.rep.health.trouble(m.rep.Shard, err)
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queue = append(m.queue, found...)
	m.scanned = m.scan == scan
	return m.scanned
}

// fetchAll fetches what is missing; false when something is left.
func (m *missing) fetchAll(ctx context.Context) bool {
	m.mu.Lock()
	queue := m.queue
	m.queue, m.fetching = nil, queue
	m.mu.Unlock()
	var left []wanted
	for i, together := 0, 0; i < len(queue); i++ {
		if i == together {
			together += m.fetchTogether(ctx, queue[i:])
		}
		o := queue[i]
		if err := m.fetch(ctx, o); err != nil {
			if errors.Is(err, chunk.ErrFull) && !o.old {
				m.rep.on.wantsRoom()
			}
			o.old = true
			left = append(left, o)
			if ctx.Err() != nil {
				left = append(left, queue[i+1:]...)
				break
			}
			m.rep.log.Debug("chunks missing", "shard", m.rep.Shard, "err", err)
		}
	}
	m.mu.Lock()
	m.queue = append(left, m.queue...)
	m.fetching = nil
	done := len(m.queue) == 0
	m.mu.Unlock()
	if done && len(queue) > 0 {
		m.rep.log.Info("chunks complete", "shard", m.rep.Shard, "contents", len(queue))
	}
	m.rep.changed()
	m.rep.mail.put(func() { m.rep.loop.tellComplete(m.rep) })
	return len(left) == 0
}

// fetchTogether brings the first few contents in one go, so that the lines of all holders stay
// full between them, and returns how many it has dealt with: one at least. It is an attempt.
func (m *missing) fetchTogether(ctx context.Context, queue []wanted) (n int) {
	var hs []chunk.Hash
	var holders []ident.BoxID
	for ; n < len(queue) && len(hs) < fetchBatch && !queue[n].old; n++ {
		hs, holders = append(hs, queue[n].content.Chunks...), append(holders, queue[n].holders...)
	}
	if r := m.rep; n > 1 {
		_ = r.contents.bring(ctx, r.Shard, r.circle.sources(r.Shard, holders), hs) // fetch says what is wrong
	}
	return max(n, 1)
}

// fetch brings all chunks of a content here.
func (m *missing) fetch(ctx context.Context, o wanted) error {
	r := m.rep
	if o.old && r.on.roomPromised() {
		return chunk.ErrFull
	}
	if o.old && r.contents.lacksRoomFor(r.Shard, o.content) { // else it would cross the line again and again
		return chunk.ErrFull
	}
	from := r.circle.sources(m.rep.Shard, o.holders)
	if o.content.Depth > 0 { // first those that list the others
		if err := r.contents.bring(ctx, r.Shard, from, o.content.Chunks); err != nil {
			return err
		}
	}
	var batch []chunk.Hash
	for h, err := range manifest.Walk(ctx, o.content, r.contents.getLocal) {
		if err != nil {
			return err
		}
		if batch = append(batch, h); len(batch) == fetchBatch {
			if err := r.contents.bring(ctx, r.Shard, from, batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	return r.contents.bring(ctx, r.Shard, from, batch)
}

// replaced is told that a snapshot took the place of a replica's state.
func (r *replica) replaced() {
	if r.Shard == ident.CircleShard {
		r.on.circleNews()
		return
	}
	r.missing.rescan()
}
