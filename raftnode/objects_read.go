package raftnode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// Consistency says how current a read of objects must be.
type Consistency int

const (
	// Linearizable reads see every write that any box has answered. Without a majority they fail with
	// [ErrPartitioned], unless the box is indispensable (see [Space.Indispensable]).
	Linearizable Consistency = iota
	// LocalRead reads see every write that this box has answered, and need no majority. Like reads of
	// files, they include the uncommitted end of the log while the box is partitioned.
	LocalRead
)

// objectRead asks for the object called Name, or for a page if Query is set.
type objectRead struct {
	Name  string               `cbor:"1,keyasint,omitempty"`
	Query *catalog.ObjectQuery `cbor:"2,keyasint,omitempty"`
}

func (q objectRead) answer(v catalog.View) readReply {
	r := readReply{Objects: &catalog.ObjectPage{}, ObjectHistoryStart: v.ObjectHistoryStart()}
	if q.Query != nil {
		*r.Objects = v.ListObjects(*q.Query)
	} else if o, ok := v.Object(q.Name); ok {
		r.Objects.Objects = []catalog.Object{o}
	}
	return r
}

// dependsOn reports whether a change to the given name can change the answer.
func (q objectRead) dependsOn(name string) bool {
	asked, matches := q.Name, name == q.Name
	if q.Query != nil {
		asked, matches = q.Query.Prefix, strings.HasPrefix(name, q.Query.Prefix)
	}
	return matches || strings.HasPrefix(asked, catalog.PartPrefix) && strings.HasPrefix(name, catalog.UploadPrefix)
}

// GetObject returns the object with the given name, or [catalog.ErrNotFound].
func (s *Space) GetObject(ctx context.Context, name string, c Consistency) (catalog.Object, error) {
	if !utf8.ValidString(name) {
		return catalog.Object{}, catalog.ErrNotFound
	}
	r, err := s.readObjects(ctx, objectRead{Name: name}, c)
	if err != nil || r.Objects == nil || len(r.Objects.Objects) != 1 {
		return catalog.Object{}, errOrNotFound(err)
	}
	return r.Objects.Objects[0], nil
}

// ListObjects returns one page of objects. It returns [catalog.ErrBadName] if a string in the query
// is not valid UTF-8.
func (s *Space) ListObjects(ctx context.Context, q catalog.ObjectQuery, c Consistency) (catalog.ObjectPage, error) {
	if !utf8.ValidString(q.Prefix) || !utf8.ValidString(q.Delimiter) || !utf8.ValidString(q.After) {
		return catalog.ObjectPage{}, catalog.ErrBadName
	}
	r, err := s.readObjects(ctx, objectRead{Query: &q}, c)
	if err != nil || r.Objects == nil {
		return catalog.ObjectPage{}, errOrNotFound(err)
	}
	return *r.Objects, nil
}

// ObjectHistoryStart returns the earliest time that [Space.RestoreObjects] accepts. It returns the
// zero time if the history is complete.
func (s *Space) ObjectHistoryStart(ctx context.Context) (time.Time, error) {
	r, err := s.readObjects(ctx, objectRead{}, LocalRead)
	if err != nil || r.ObjectHistoryStart == 0 {
		return time.Time{}, err
	}
	return time.UnixMilli(r.ObjectHistoryStart), nil
}

func (s *Space) readObjects(ctx context.Context, q objectRead, c Consistency) (readReply, error) {
	if err := s.checkObjectsSupported(); err != nil {
		return readReply{}, err
	}
	request := readRequest{Shard: s.id, Kind: readKindObjects, Objects: q}
	// mutant: read objects without a barrier
	if c == LocalRead {
		return s.readWithRetry(ctx, request)
	}
	retryCtx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for !s.Partitioned() {
		r, err := s.readObjectsAfterBarrier(retryCtx, request)
		if err == nil || errors.Is(err, ErrSpaceLost) {
			return r, err
		}
		if !sleepCtx(retryCtx, minRetryDelay) {
			break
		}
	}
	r, err := s.readObjectsWithoutMajority(q)
	return r, cmp.Or(ctx.Err(), err)
}

// readObjectsAfterBarrier makes one attempt at a linearizable read. A box without a replica sends a
// single request, for which the other box runs the barrier.
func (s *Space) readObjectsAfterBarrier(ctx context.Context, q readRequest) (readReply, error) {
	ctx, cancel := s.untilPartitioned(ctx)
	defer cancel()
	rep := s.localReplica()
	if rep == nil {
		q.needsCaughtUpReplica = true
		return s.readRemote(ctx, q)
	}
	if err := s.loop.readBarrier(ctx, s.id); err != nil || s.localReplica() != rep {
		return readReply{}, cmp.Or(err, errReplicaBehind)
	}
	return rep.readAppliedObjects(q.Objects)
}

// readObjectsWithoutMajority answers a linearizable read at an indispensable box, whose log has
// every committed write. The box cannot tell whether the unapplied end of that log is committed, so
// it refuses a read that depends on it.
func (s *Space) readObjectsWithoutMajority(q objectRead) (readReply, error) {
	rep := s.localReplica()
	if rep == nil {
		return readReply{}, ErrPartitioned
	}
	unapplied, ok := rep.unappliedOpsIfIndispensable()
	if !ok || slices.ContainsFunc(unapplied, func(op *catalog.ObjectOp) bool { return op.MayChange(q.dependsOn) }) {
		return readReply{}, ErrPartitioned
	}
	return rep.readAppliedObjects(q)
}

func (r *replica) readAppliedObjects(q objectRead) (reply readReply, err error) {
	err = r.StateStore.View(func(rd kv.Reader) error {
		reply = q.answer(catalog.View{Reader: rd})
		return nil
	})
	return reply, err
}

// Indispensable reports whether no majority of the space can form without this box, as with one of
// two voters. No other box can then commit a write that this box does not know, unless its keeper
// takes the circle over.
func (s *Space) Indispensable() (ok bool) {
	if rep := s.localReplica(); rep != nil {
		_, ok = rep.unappliedOpsIfIndispensable()
	}
	return ok
}

// unappliedOpsIfIndispensable returns the object operations that are in the log but not in the
// state. It returns false if a majority can form without the replica, or if the log has a change of
// the membership that might allow that.
func (r *replica) unappliedOpsIfIndispensable() (ops []*catalog.ObjectOp, ok bool) {
	err := r.ForEachEntry(r.AppliedIndex()+1, func(e *pb.Entry) error {
		if e.GetType() != pb.EntryNormal {
			return errMembershipChanging
		}
		if w, _ := entry.ExtractWrite(e); w.Op.Objects != nil {
			ops = append(ops, w.Op.Objects)
		}
		return nil
	})
	m := r.Membership()
	return ops, err == nil && !r.hasDiverged() && !m.IsJoint() && m.IsVoter(r.ID) && !m.HasQuorumWithout(r.ID)
}
