package raftnode

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/raftnode/replica/outbox"
)

// spaces is every Space that anybody has asked this box for. It alone needs a part above it: an upload may
// need room, and making room writes.
type spaces struct {
	*base
	loop    *loop
	settler *settler
	diary   *diary
	room    *room

	journals outbox.Config
	uploads  uploads
	unsieved chan ident.ShardID // for keepSieves

	mu    sync.Mutex // guards what follows
	byID  map[ident.ShardID]*Space
	ended bool
}

func newSpaces(b *base, l *loop, s *settler, d *diary) *spaces {
	return &spaces{
		base: b, loop: l, settler: s, diary: d, byID: map[ident.ShardID]*Space{}, uploads: uploads{held: map[*upload]bool{}},
		journals: outbox.Config{Box: b.cfg.Box, Dir: b.cfg.Dir, FS: b.cfg.FS, Logger: b.log, Now: b.cfg.Now},
		unsieved: make(chan ident.ShardID, 1),
	}
}

// Space is Node.Space.
func (ss *spaces) Space(id ident.ShardID) *Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byID[id]
	if s == nil {
		s = &Space{
			base: ss.base, loop: ss.loop, settler: ss.settler, diary: ss.diary, room: ss.room, uploads: &ss.uploads,
			id: id, change: make(chan struct{}),
		}
		s.courier = ss.exchange.Courier(s.get, s.spawn)
		s.out = outbox.New(ss.journals, outbox.Space{ID: id, Level: s.level, Foresee: s.foresee})
		if ss.ended {
			s.close()
		}
		ss.byID[id] = s
	}
	return s
}

// all returns those that anybody has asked for.
func (ss *spaces) all() map[ident.ShardID]*Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return maps.Clone(ss.byID)
}

// openJournals finds the journals on disk.
func (ss *spaces) openJournals() error {
	damaged, err := outbox.Load(ss.journals, ss.recovery.Outbox)
	for _, j := range damaged {
		d := DamagedJournal{Space: j.Space, File: j.File, Read: j.Read, Lost: j.Lost}
		ss.health.keptAside(d)
		ss.diary.untilTold(func(ctx context.Context) error { return ss.diary.tellNotSent(ctx, d) })
	}
	return err
}

// openTails takes up what this box wrote and has in its log, applied or not before
// it went down: somebody may have been told that it is kept, and raft, which alone
// knows how much of its log is committed, has yet to find a leader. It is offered
// again like what stands in a journal, and its ID makes that harmless.
func (ss *spaces) openTails() error {
	for shard, rep := range ss.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		ws, err := rep.ownTail()
		if err != nil {
			return fmt.Errorf("log of space %s: %w", shard, err)
		}
		rep.undecided() // readers saw what was applied and is not in the state's file yet: it stays in sight
		ss.Space(shard).out.Adopt(ws, true)
	}
	return nil
}

// resume sends what earlier runs accepted.
func (ss *spaces) resume() {
	for _, s := range ss.all() {
		for _, p := range s.out.Writes() {
			if !s.out.Accepts(p.ID.Inc) { // of this run, somebody sends it already
				s.dispatch(p)
			}
		}
	}
}

// removeDamaged removes a file that was kept aside.
func (ss *spaces) removeDamaged(d DamagedJournal) (err error) {
	if d.branch {
		err = atomicfile.Remove(ss.folder.Path(d.File))
	} else {
		err = ss.journals.GiveUp(d.File)
	}
	if err == nil {
		ss.health.givenUp(d)
	}
	return err
}

// close has all accept no more, also those that are asked for later.
func (ss *spaces) close() {
	ss.mu.Lock()
	ss.ended = true
	ss.mu.Unlock()
	for _, s := range ss.all() {
		s.close()
	}
}
