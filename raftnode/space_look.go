package raftnode

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

// answerHere answers from a replica of this box. While that is of level 1, the digests of directories
// follow from where it is; the term tells two branches of one era apart.
func (s *Space) answerHere(rep *replica, q readCall) (r readReply, err error) {
	old, now := rep.level() < 2, rep.clock()
	var where []byte
	err = s.sight(rep, func(v sight) error {
		if now := s.now(); rep.isMakeshift() && !s.marks.mayMakeShift(now) || !s.marks.showing(now, v) {
			return fmt.Errorf("%w: %w", ErrApart, errBehind)
		}
		applied, open := v.at.Index, v.digest
		// mutant: a folder's digest without what waits here
		where = binary.BigEndian.AppendUint64(open[:], applied)
		r, err = s.read(v.View, q, now)
		return err
	})
	if old {
		_, term := rep.State.Applied()
		r.setDigests(catalog.Digest{}.And(fmt.Append(where, uint64(s.id), rep.Members().Era, term)))
	}
	return r, err
}

// bounded returns how many rows one answer has at most.
func bounded(limit int) int {
	if limit <= 0 || limit > maxList {
		return maxList
	}
	return limit
}

// look reads one answer from a view, but for a search.
func look(v catalog.View, q readCall, now catalog.Clock) (r readReply, err error) {
	switch q.Kind {
	case readStat:
		var e catalog.Entry
		if e, err = v.Stat(q.Path); err == nil {
			r.Entries = []catalog.Entry{e}
		}
	case readList, readBack, readFind, readNamed:
		return lookInto(v, q)
	case readVersions:
		var e catalog.Entry
		if e, err = v.Stat(q.Path); err == nil {
			r.Versions = v.Versions(e.Node)
		}
	case readRemoved:
		r.Removed = v.Removed(q.From, bounded(q.Limit))
	case readLocks:
		r.Locks = v.Locks(catalog.Clock{Time: now.Time, Date: cmp.Or(q.Date, now.Date)})
	case readStats:
		r.Stats = v.Stats()
	case readLocate:
		if found, ok := v.Locate(q.Prefix); ok {
			r.Found = []catalog.Found{found}
		}
	case readRules:
		r.Rules = v.Rules()
	default:
		err = errors.New("read: unknown kind")
	}
	return r, err
}

// lookInto answers a question about what is in a directory.
func lookInto(v catalog.View, q readCall) (r readReply, err error) {
	dir, err := v.Stat(q.Path)
	switch {
	case err != nil:
	case !dir.IsDir:
		err = catalog.ErrNotDirectory
	case q.Kind == readList:
		r.Entries = v.List(dir.Node, q.From, bounded(q.Limit))
	case q.Kind == readBack:
		r.Entries = v.ListBack(dir.Node, q.From, bounded(q.Limit))
	case q.Kind == readFind:
		r.Found = v.Find(dir.Node, q.Query, bounded(q.Limit))
	default:
		if e, ok := v.Named(dir.Node, q.From); ok {
			r.Entries = []catalog.Entry{e}
		}
	}
	return r, err
}

// serveRead answers another box from the replica here.
func (ss *spaces) serveRead(ctx context.Context, from ident.BoxID, q readCall) (readReply, error) {
	if q.Kind == readWaits {
		return ss.serveWaits(q), nil
	}
	if ss.replicas.get(q.Shard) == nil || q.Shard == ident.CircleShard { // nor is a Space made for any number
		return readReply{Code: codeNotHere}, nil
	}
	s := ss.Space(q.Shard)
	rep := s.here()
	if rep == nil {
		return readReply{Code: codeNotHere}, nil
	}
	applied, err := s.enoughFor(ctx, rep, q)
	var r readReply
	switch {
	case err != nil:
	case q.Kind == readHas:
		r, err = s.hasFor(ctx, rep, from, q)
	default:
		r, err = s.answerTo(rep, from, q)
	}
	if err != nil { // that a name is missing was shown, too
		r = readReply{Code: codeOf(err), Shown: r.Shown, Covers: r.Covers}
	}
	r.Applied, r.Apart = applied, q.Shown != nil && rep.apart()
	return r.fit(), nil
}

// enoughFor waits until the state here has what readers at the asking box have
// seen, and returns up to where it then is. A box that has just begun does not know
// what they saw: for it the newest must be here, or as much as can be had.
func (s *Space) enoughFor(ctx context.Context, rep *replica, q readCall) (applied uint64, err error) {
	ctx, end := context.WithTimeout(ctx, readRetryFor/2)
	defer end()
	switch {
	case q.Any:
		return 0, nil
	case q.Index > rep.LogEnd().Index && s.loop.barrier(ctx, s.id) == nil: // nothing newer was decided, but on a branch
		return rep.Applied(), nil
	case q.Index > 0 && rep.reach(ctx, q.Index) != nil:
		return 0, errBehind
	case q.Index > 0:
		return q.Index, nil
	}
	if rep.apart() || s.loop.barrier(ctx, s.id) != nil {
		return 0, nil
	}
	return rep.Applied(), nil
}

// answerTo answers another box as its own replica would, with what it accepted on top.
func (s *Space) answerTo(rep *replica, from ident.BoxID, q readCall) (r readReply, err error) {
	if q.Kind == readSearch {
		q.Limit = min(q.Limit, maxSearch)
	}
	err = s.sightFor(rep, from, q, func(v sight) error {
		if owed, ok := unpack(q.Has); q.Has != nil && (!ok || v.keeps(owed) != nil) {
			return errBehind
		}
		r, err = s.read(v.View, q, rep.clock())
		v.tell(q, &r)
		return err
	})
	return r, err
}

// sightFor is sight for another box.
func (s *Space) sightFor(rep *replica, from ident.BoxID, q readCall, fn func(sight) error) error {
	above := s.above(rep)
	for _, b := range q.Own {
		w, err := catalog.DecodeWrite(b)
		if err != nil || w.ID.Box != from {
			return errors.New("read: not a write of the box that asks")
		}
		above.kept = append(above.kept, w)
	}
	return rep.State.ViewEntry(func(r kv.Reader, index, term uint64) error {
		v, layer := above.over(rep, r, index, term), kv.NewLayer(r)
		if _, err := applyAbove(layer, index, above.writes()); err != nil {
			return err
		}
		v.Reader = layer
		v.open = v.openOf(above.writes())
		return fn(v)
	})
}

func codeOf(err error) string {
	if errors.Is(err, errBehind) {
		return codeBehind
	}
	for code, e := range codes() {
		if errors.Is(err, e) {
			return code
		}
	}
	return codeNotHere
}
