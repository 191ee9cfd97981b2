package raftnode

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/chunk"
	"redhen/raftnode/garbage"
	"redhen/raftnode/scrub"
	"redhen/raftnode/uptime"
)

// care is what a box does for the bytes that it keeps, beside people's work: it
// reads them again, mends what has rotted, and removes what nothing needs.
type care struct {
	clock   *uptime.Clock
	scrub   *scrub.Scrubber
	garbage *garbage.Collector
	lost    chan lostCall
	uploads uploads
	counted chan struct{} // closed when every chunk was looked at
}

// CareStatus is what the care of this box came to.
type CareStatus struct {
	Scrub   scrub.Status `cbor:"1,keyasint"`
	Waiting int          `cbor:"2,keyasint,omitempty"` // chunks that nothing seems to need, and that still wait
	Removed int          `cbor:"3,keyasint,omitempty"` // since the start
	Blocked string       `cbor:"4,keyasint,omitempty"` // why nothing may be removed; empty: it may
}

func (n *Node) openCare() {
	c := &n.care
	c.lost, c.counted = make(chan lostCall), make(chan struct{})
	c.uploads.held = map[*upload]bool{}
	c.clock = uptime.Open(filepath.Join(n.cfg.Dir, statedir.Running), n.log)
	c.scrub = scrub.Open(scrub.Config{
		Path: filepath.Join(n.cfg.Dir, statedir.Scrub), Chunks: n.cfg.Chunks, Lists: n.checkLists, Mend: n.mendLost,
		Logger: n.log, Now: n.now, Every: n.cfg.ScrubEvery,
	})
	c.garbage = garbage.New(garbage.Config{
		Chunks: n.cfg.Chunks, Needed: n.needed, Blocked: n.keepsAll, Now: c.clock.Now,
		Logger: n.log, Grace: n.cfg.GarbageAfter, Every: n.cfg.SweepEvery,
		Full: func() bool { return errors.Is(n.cfg.Chunks.Spare(0), chunk.ErrFull) },
	})
}

// takeCare starts what runs beside people's work; each part ends with the Node.
func (n *Node) takeCare() {
	for _, part := range []func(context.Context) error{n.countChunks, n.care.clock.Run, n.care.scrub.Run, n.care.garbage.Run, n.keepMending, n.readNewest, n.keepClearing, n.keepTelling} {
		n.spawn(func(ctx context.Context) {
			if err := part(ctx); err != nil {
				n.log.Warn("care", "err", err)
			}
		})
	}
}

// countFor is how long whoever asks for the status waits for the first look at every chunk.
const countFor = time.Second

// countChunks looks at every chunk, once after the start.
func (n *Node) countChunks(ctx context.Context) error {
	defer close(n.care.counted)
	n.cfg.Chunks.Count(ctx)
	return nil
}

// usage returns how many chunks are here and their size in bytes, as far as they were counted.
func (n *Node) usage(ctx context.Context) (chunks int, bytes int64) {
	select {
	case <-n.care.counted:
	case <-time.After(countFor):
	case <-ctx.Done():
	}
	return n.cfg.Chunks.Counted()
}

// readNewest reads again, once after the start, what was written last. After a power cut a disk may lack
// what it had confirmed, and until somebody reads it such a chunk counts as a copy.
func (n *Node) readNewest(ctx context.Context) error {
	bad := 0
	// mutant: trust what a disk confirmed
	for _, h := range n.cfg.Chunks.Newest(newestFor) {
		if _, err := n.cfg.Chunks.Verify(h); errors.Is(err, chunk.ErrDamaged) {
			bad++ // others mend it
		}
		if !pause(ctx, newestPause) {
			return nil
		}
	}
	if bad > 0 {
		n.log.Warn("the disk lost what it had confirmed", "chunks", bad)
	}
	return nil
}

// Scrub reads everything again at once, from the beginning, and returns what came
// of it; tell, unless nil, hears every second where it is. When ctx ends, it goes on slowly.
func (n *Node) Scrub(ctx context.Context, tell func(scrub.Status)) (scrub.Round, error) {
	return n.care.scrub.AtOnce(ctx, tell)
}

// Sweep looks for garbage at once, and returns why it could not.
func (n *Node) Sweep(ctx context.Context) error { return n.care.garbage.Sweep(ctx) }

func (c *care) status() CareStatus {
	g := c.garbage.Status()
	return CareStatus{Scrub: c.scrub.Status(), Waiting: g.Waiting, Removed: g.Removed, Blocked: g.Blocked}
}
