package raftlog

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
)

// logModel is a simple in-memory reference model of the state that a log must have.
type logModel map[ident.ShardID]*shardModel

type shardModel struct {
	hardState           hardState
	baseIndex, baseTerm uint64
	entries             []*raftpb.Entry
}

func (m *shardModel) lastIndex() uint64 { return m.baseIndex + uint64(len(m.entries)) }

func (m *shardModel) termAt(i uint64) uint64 {
	if i == m.baseIndex {
		return m.baseTerm
	}
	return m.entries[i-m.baseIndex-1].GetTerm()
}

func (m logModel) clone() logModel {
	c := logModel{}
	for id, s := range m {
		s := *s
		s.entries = slices.Clone(s.entries)
		c[id] = &s
	}
	return c
}

func (m logModel) applyWrites(ws []Write) {
	for _, w := range ws {
		s := m[w.Shard]
		if s == nil || w.DeleteShard {
			s = &shardModel{}
			m[w.Shard] = s
		}
		if w.Snapshot != nil {
			s.baseIndex, s.baseTerm, s.entries = w.Snapshot.GetIndex(), w.Snapshot.GetTerm(), nil
		}
		for _, e := range w.Entries {
			s.entries = append(slices.Clone(s.entries[:e.GetIndex()-s.baseIndex-1]), e)
		}
		if h := w.HardState; h != nil {
			s.hardState = hardState{h.GetTerm(), h.GetVote(), h.GetCommit()}
		}
		if w.DeleteShard && w.Snapshot == nil && len(w.Entries) == 0 && w.HardState == nil {
			delete(m, w.Shard)
		}
	}
}

// checkMatches returns an error that describes how l differs from the model, or nil if it matches.
// The first index and the commit index may be lower than in the model, because a restart can revert
// them. Nothing else may differ.
func (m logModel) checkMatches(l *Log) error {
	if got, want := l.Shards(), slices.Sorted(maps.Keys(m)); !slices.Equal(got, want) {
		return fmt.Errorf("shards %v, want %v", got, want)
	}
	for id, want := range m {
		s := l.ShardStorage(id)
		if s.hardState.term != want.hardState.term || s.hardState.vote != want.hardState.vote || s.hardState.commit > want.hardState.commit {
			return fmt.Errorf("shard %v: hard state %v, want %v", id, s.hardState, want.hardState)
		}
		if s.baseIndex > want.baseIndex || s.lastIndexLocked() != want.lastIndex() {
			return fmt.Errorf("shard %v: %d to %d, want %d to %d", id, s.baseIndex, s.lastIndexLocked(), want.baseIndex, want.lastIndex())
		}
		if term, err := s.Term(want.baseIndex); err != nil || term != want.baseTerm {
			return fmt.Errorf("shard %v: term %d, %v before the first, want %d", id, term, err, want.baseTerm)
		}
		for _, e := range want.entries {
			got, err := s.Entries(e.GetIndex(), e.GetIndex()+1, 0)
			if err != nil {
				return fmt.Errorf("shard %v entry %d: %w", id, e.GetIndex(), err)
			}
			if !proto.Equal(got[0], e) {
				return fmt.Errorf("shard %v: entry %v, want %v", id, got[0], e)
			}
		}
		if _, err := s.Entries(s.baseIndex+1, s.lastIndexLocked()+1, 1<<40); err != nil && s.lastIndexLocked() > s.baseIndex {
			return fmt.Errorf("shard %v from %d: %w", id, s.baseIndex+1, err)
		}
	}
	return nil
}

// modelFromLog returns a model of the current state of l.
func modelFromLog(t testing.TB, l *Log) logModel {
	t.Helper()
	m := logModel{}
	for _, id := range l.Shards() {
		s := l.ShardStorage(id)
		m[id] = &shardModel{hardState: s.hardState, baseIndex: s.baseIndex, baseTerm: s.baseTerm, entries: readShardContents(t, s).Entries}
	}
	return m
}

// randomWorkload generates random writes that a Raft group could issue, and applies them to both
// the log and the model.
type randomWorkload struct {
	rng                 *rand.Rand
	log                 *Log
	ackedModel          logModel
	pendingModel        logModel // expected state if the failed batch reached the disk
	useOversizedEntries bool     // occasionally write an entry larger than a segment
}

func newRandomWorkload(seed uint64, l *Log, m logModel) *randomWorkload {
	return &randomWorkload{rng: rand.New(rand.NewPCG(seed, 2)), log: l, ackedModel: m}
}

// commitRandomBatch commits one batch of one to three writes, and then sometimes compacts a shard.
func (w *randomWorkload) commitRandomBatch() error {
	w.pendingModel = w.ackedModel.clone()
	var ws []Write
	for range 1 + w.rng.IntN(3) {
		x := w.randomWrite(w.pendingModel)
		w.pendingModel.applyWrites([]Write{x})
		ws = append(ws, x)
	}
	var failed error
	for i := range ws {
		ws[i].OnDone = func(err error) { failed = errors.Join(failed, err) }
	}
	if err := w.log.commitBatch(ws); err != nil {
		w.log.stop(err)
		return err
	}
	if failed != nil {
		return fmt.Errorf("refused: %w", failed)
	}
	w.ackedModel = w.pendingModel
	return w.maybeCompact()
}

func (w *randomWorkload) maybeCompact() error {
	id := ident.ShardID(2 + w.rng.IntN(4)) // shard 1 is never compacted
	s := w.ackedModel[id]
	if s == nil || w.rng.IntN(3) > 0 || s.hardState.commit <= s.baseIndex {
		return nil
	}
	i := s.baseIndex + 1 + w.rng.Uint64N(s.hardState.commit-s.baseIndex)
	s.baseTerm, s.entries = s.termAt(i), s.entries[i-s.baseIndex:]
	s.baseIndex = i
	return w.log.Compact(id, i)
}

// randomWrite returns a random write to one of the shards 1 to 5. Shard 1 has small entries and is
// never compacted.
func (w *randomWorkload) randomWrite(m logModel) Write {
	x := Write{Shard: ident.ShardID(1 + w.rng.IntN(5))}
	s := m[x.Shard]
	if s == nil {
		s = &shardModel{}
	}
	term := max(s.hardState.term, s.termAt(s.lastIndex()), 1)
	switch k := w.rng.IntN(40); {
	case x.Shard > 1 && k == 0:
		x.DeleteShard = true
	case x.Shard > 1 && k == 1:
		i := s.lastIndex() + w.rng.Uint64N(5)
		x.Snapshot = &raftpb.SnapshotMetadata{Index: &i, Term: &term}
		x.HardState = makeHardState(term, 0, i)
	case k < 8:
		x.HardState = makeHardState(term, s.hardState.vote, max(s.hardState.commit, s.baseIndex)+w.rng.Uint64N(1+s.lastIndex()-max(s.hardState.commit, s.baseIndex)))
	case k < 11:
		x.HardState = makeHardState(term+1, w.rng.Uint64N(3), s.hardState.commit)
	case k < 15: // replaces uncommitted entries at the end of the log
		low := max(s.hardState.commit, s.baseIndex) + 1
		x.Entries = makeEntries(low+w.rng.Uint64N(1+s.lastIndex()+1-low), 1+w.rng.Uint64N(3), term+1, w.rng.IntN(200))
		x.HardState = makeHardState(term+1, 0, s.hardState.commit)
	default:
		size := w.rng.IntN(200)
		if x.Shard == 1 {
			size = 1
		} else if w.useOversizedEntries && w.rng.IntN(12) == 0 {
			size = 3000 + w.rng.IntN(30000)
		}
		x.Entries = makeEntries(s.lastIndex()+1, 1+w.rng.Uint64N(4), term, size)
	}
	return x
}
