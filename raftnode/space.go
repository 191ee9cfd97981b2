package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/entry"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
	"redhen/raftnode/outbox"
)

// ErrNoSpace says that the circle has no such space.
var ErrNoSpace = errors.New("no such space")

// Space is one space as this box gives it to people: reads from the nearest
// replica, and one path for every write. Its methods are safe for concurrent use.
type Space struct {
	n     *Node
	id    ident.ShardID
	out   *outbox.Outbox
	slots chan struct{} // bounds the writes that are sent side by side
	shown shown
	sums  sums
	rules atomic.Pointer[catalog.Rules] // once they change no more

	mu     sync.Mutex // guards what follows
	change chan struct{}
	seen   uint64          // index up to which readers here were answered without a replica here
	recent []catalog.Write // the last ones settled while no replica was here
}

// Space returns the space of an ID, also while this box knows nothing of it yet.
func (n *Node) Space(id ident.ShardID) *Space {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.spaces[id]
	if s == nil {
		s = &Space{n: n, id: id, change: make(chan struct{}), slots: make(chan struct{}, settleTogether)}
		s.out = outbox.New(n.journals, outbox.Space{ID: id, Level: s.level, Foresee: s.foresee})
		if n.ended {
			s.close()
		}
		n.spaces[id] = s
	}
	return s
}

// Changed returns a channel that is closed at the next change that this box sees.
func (s *Space) Changed() <-chan struct{} {
	if rep := s.n.replica(s.id); rep != nil {
		return rep.changes()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change
}

func (s *Space) changed() {
	if rep := s.n.replica(s.id); rep != nil {
		rep.changed()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.change)
	s.change = make(chan struct{})
}

// view shows the state here with this box's unsettled writes on top, each once.
func (s *Space) view(rep *replica, fn func(catalog.View) error) error {
	return s.viewAt(rep, func(v catalog.View, _ uint64, _ catalog.Digest) error { return fn(v) })
}

// viewAt is view that tells the index of the state, and a digest of the writes on top.
func (s *Space) viewAt(rep *replica, fn func(v catalog.View, applied uint64, open catalog.Digest) error) error {
	ws := s.above(rep)
	return rep.State.ViewAt(func(r kv.Reader, applied uint64) error {
		if len(ws) == 0 {
			s.shown.forget()
			return fn(catalog.View{Reader: r}, applied, catalog.Digest{})
		}
		layer, open, err := s.shown.over(rep, r, applied, ws)
		if err != nil {
			return err
		}
		return fn(catalog.View{Reader: layer}, applied, open)
	})
}

// above returns what readers here see above the state of a replica: what this box keeps, and while the space is apart
// all that the log has, too. A part of that was decided, and answered as kept in two houses; which, only a box knows that is away.
func (s *Space) above(rep *replica) []catalog.Write {
	ws := s.out.Visible()
	tail := rep.undecided
	if !rep.apart() {
		tail = rep.stillShown
	}
	if rep.in() == logless {
		tail = rep.readableTail
	}
	if tail := tail(); len(tail) > 0 {
		return append(tail, ws...)
	}
	return ws
}

// stillShown returns what undecided returned last until the state here has decided all of it: whoever has seen a file
// is not to miss it while the others come back, and the line, perhaps, goes again.
//
// Its last entry is decided when the state has it, or one of a later term: that leader had it in its log, or never will.
func (r *replica) stillShown() []catalog.Write {
	r.rest.Lock()
	defer r.rest.Unlock()
	if index, term := r.State.Applied(); index >= r.rest.end.Index || term > r.rest.end.Term {
		r.rest.end, r.rest.writes = entry.Position{}, nil
	}
	return r.rest.writes
}

// undecided returns the writes that the log has beyond the state, with room for no more.
func (r *replica) undecided() []catalog.Write {
	end, applied := r.LogEnd(), r.Applied()
	if end.Index <= applied {
		return nil
	}
	r.rest.Lock()
	defer r.rest.Unlock()
	if r.rest.end != end || r.rest.applied != applied {
		ws, err := r.tailWrites()
		if err != nil {
			r.n.log.Warn("read the end of the log", "shard", r.Shard, "err", err)
			return nil
		}
		for i := range ws {
			ws[i].Floor = 0 // it would hide what this box keeps, which comes behind
		}
		r.rest.end, r.rest.applied, r.rest.writes = end, applied, slices.Clip(ws)
	}
	return r.rest.writes
}

// viewWith shows the state of a replica with writes on top that it may not have yet.
func viewWith(rep *replica, ws []catalog.Write, fn func(catalog.View) error) error {
	return rep.State.ViewAt(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		if _, err := overlay(layer, applied, ws); err != nil {
			return err
		}
		return fn(catalog.View{Reader: layer})
	})
}

// overlay applies writes to a layer. One that builds on another which comes later
// in the list, as may be after a restart, is tried again behind it. It returns how
// many found nothing to build on.
func overlay(layer *kv.Layer, index uint64, ws []catalog.Write) (left int, err error) {
	for progress := true; progress && len(ws) > 0; {
		var again []catalog.Write
		for _, w := range ws {
			index++
			out, err := catalog.Apply(layer, index, w, nil)
			if err != nil {
				return 0, err
			}
			if out.Status == catalog.Unresolved {
				again = append(again, w)
			}
		}
		progress = len(again) < len(ws)
		ws = again
	}
	return len(ws), nil
}

// here returns the replica of this box that can answer, nil when there is none:
// none held, stopped, still without its first state, or behind what readers here
// have seen already.
func (s *Space) here() *replica {
	rep := s.n.replica(s.id)
	if rep == nil || rep.failure() != nil {
		return nil
	}
	s.mu.Lock()
	seen := s.seen
	s.mu.Unlock()
	if index := rep.Applied(); index == 0 || index < seen {
		return nil
	}
	return rep
}

// Open reads a content: from the chunks here, each missing or damaged one from
// another house, which also mends it here.
func (s *Space) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.Open(ctx, c, s.get)
}

// Near reports whether the first bytes of a content are at this box.
func (s *Space) Near(c manifest.Content) bool {
	return len(c.Chunks) == 0 || s.n.cfg.Chunks.Has(c.Chunks[0])
}

func (s *Space) get(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := s.n.cfg.Chunks.Get(h)
	if err == nil {
		return b, nil
	}
	damaged := errors.Is(err, chunk.ErrDamaged)
	if !damaged && !errors.Is(err, chunk.ErrMissing) {
		return nil, err
	}
	b, fetchErr := s.fetchChunk(ctx, h)
	if fetchErr != nil && s.n.peers.None() {
		s.noteBroken()
		return nil, fmt.Errorf("%w: %w", err, chunk.ErrOnlyCopy)
	}
	if fetchErr != nil {
		return nil, fmt.Errorf("%w; elsewhere: %w", err, fetchErr)
	}
	if damaged || s.n.replica(s.id) != nil {
		if err := s.n.cfg.Chunks.PutNamed(h, b); err != nil && !errors.Is(err, chunk.ErrFull) {
			s.n.log.Warn("mend chunk", "chunk", h, "err", err)
		} else if err == nil && damaged {
			s.n.mended(s.id, mends{chunks: 1})
		}
	}
	return b, nil
}

// close has the space accept no more.
func (s *Space) close() {
	if err := s.out.Close(); err != nil {
		s.n.log.Warn("journal at the end", "shard", s.id, "err", err)
	}
}

// openTails takes up what this box wrote and has in its log, applied or not before
// it went down: somebody may have been told that it is kept, and raft, which alone
// knows how much of its log is committed, has yet to find a leader. It is offered
// again like what stands in a journal, and its ID makes that harmless.
func (n *Node) openTails() error {
	for shard, rep := range n.replicas {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		ws, err := rep.ownTail()
		if err != nil {
			return fmt.Errorf("log of space %s: %w", shard, err)
		}
		rep.undecided() // readers saw what was applied and is not in the state's file yet: it stays in sight
		n.Space(shard).out.Adopt(ws, true)
	}
	return nil
}

// ownTail returns the writes of this box that its log has beyond the state.
func (r *replica) ownTail() ([]catalog.Write, error) {
	ws, err := r.tailWrites()
	return slices.DeleteFunc(ws, func(w catalog.Write) bool { return w.ID.Box != r.n.cfg.Box }), err
}

// tailWrites returns the writes that the log has beyond the state, in their order.
func (r *replica) tailWrites() (ws []catalog.Write, err error) {
	err = r.Tail(func(e *pb.Entry) error {
		if w, ok := entry.WriteOf(e); ok {
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

// resumeJournals sends what earlier runs accepted.
func (n *Node) resumeJournals() {
	for _, s := range n.allSpaces() {
		for _, p := range s.out.Writes() {
			if !s.out.Accepts(p.ID.Inc) { // of this run, somebody sends it already
				s.dispatch(p)
			}
		}
	}
}

// allSpaces returns those that anybody has asked for.
func (n *Node) allSpaces() map[ident.ShardID]*Space {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.spaces)
}

// apart reports whether no majority of the space's houses has been in reach for
// apartAfter, as far as this box can know.
func (s *Space) apart() bool {
	rep := s.n.replica(s.id)
	return rep != nil && (rep.apart() || s.stranded() != nil)
}

// Apart reports whether no majority of the circle's houses has been in reach for
// apartAfter, as far as this box can know, or the circle counts its replica no more: whoever was
// let in again hears the others, but not of its new place. So is one whose log is lost.
func (n *Node) Apart() bool {
	rep := n.replica(ident.CircleShard)
	return rep != nil && (rep.expelled() || rep.apart() || errors.Is(rep.failure(), ErrLogLost))
}

// expelled reports whether the membership in force here counts this replica no more.
func (r *replica) expelled() bool {
	m := r.Members()
	return len(m.Boxes) > 0 && !m.Has(r.ID)
}

// TogetherWithout reports whether a majority of the circle's houses has been heard by
// this box lately, itself among them, one box left out: that one asks, and may have
// gone on by itself. Unlike Apart it counts nobody who may yet be heard.
func (n *Node) TogetherWithout(box ident.BoxID) bool {
	rep := n.replica(ident.CircleShard)
	return rep != nil && rep.failure() == nil && rep.Members().Majority(rep.heardWithout(box))
}

// heardWithout returns the replicas whose boxes were heard lately since the start,
// but for that of one box.
func (r *replica) heardWithout(left ident.BoxID) []ident.ReplicaID {
	return r.Members().At(func(box ident.BoxID) bool { return box != left && r.n.peers.There(box) })
}

func (r *replica) apart() bool {
	return r.leadless() >= apartAfter || !r.Members().Majority(r.heard())
}

// heard returns the replicas whose boxes were heard lately, by their beats. One that
// was not heard yet counts, for as long as it could take.
func (r *replica) heard() []ident.ReplicaID { return r.Members().At(r.n.peers.MayBeThere) }

// leadless returns for how long the replica has known no leader.
func (r *replica) leadless() time.Duration {
	v := r.seen.Load()
	if v == nil || v.leadless.IsZero() {
		return 0
	}
	return r.n.now().Sub(v.leadless)
}
