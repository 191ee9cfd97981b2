package raftnode

import (
	"context"
	"crypto/rand"
	"path"
	"slices"

	"redhen/raftnode/fsm/catalog"
)

// Questions that level 2 brought. A replica here answers them at every level. Without one they
// go to the boxes that read that level; ErrOldBox when none of those holds the space.

// ListBack is List from the other end, beginning in front of the name before ("" for the last).
func (s *Space) ListBack(ctx context.Context, path, before string, limit int) ([]catalog.Entry, error) {
	return s.list(ctx, readBack, path, before, limit)
}

// Find returns files in a directory and below it by their kind and time, the newest first; more
// says that there may be others (Query.Behind).
func (s *Space) Find(ctx context.Context, path string, q catalog.Query, limit int) (found []catalog.Found, more bool, err error) {
	r, err := s.ask(ctx, readCall{Kind: readFind, Path: path, Query: q, Limit: limit})
	return r.Found, r.More || len(r.Found) == bounded(limit), err
}

// Locate returns, as Find has it, the file or directory whose NodeID begins with a prefix of at least catalog.MinPrefix
// bytes. It is catalog.ErrNotFound when there is none, or that is removed.
func (s *Space) Locate(ctx context.Context, prefix []byte) (catalog.Found, error) {
	r, err := s.ask(ctx, readCall{Kind: readLocate, Prefix: prefix})
	if err != nil || len(r.Found) != 1 {
		return catalog.Found{}, orMissing(err)
	}
	return r.Found[0], nil
}

// Named returns what is in the way of a name in a directory, as List has it: it has that
// name, or one that counts as the same. It is nil when nothing is. Old boxes can answer, too.
func (s *Space) Named(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	if s.here() == nil && s.level() < 2 {
		return s.namedAtOld(ctx, dir, name)
	}
	r, err := s.ask(ctx, readCall{Kind: readNamed, Path: dir, From: name})
	if err != nil || len(r.Entries) == 0 {
		return nil, err
	}
	return &r.Entries[0], nil
}

func (s *Space) namedAtOld(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	if catalog.Converts(name) { // the space may have switched before this box has heard
		if e, err := s.Stat(ctx, path.Join(dir, name)); err == nil {
			return &e, nil
		}
	}
	near, err := s.List(ctx, dir, catalog.Before(name), 1)
	if err != nil || len(near) == 0 || !catalog.SameOldName(near[0].Name, name) {
		return nil, err
	}
	return &near[0], nil
}

// Rules returns by which rules the space is kept. Old boxes are not asked.
func (s *Space) Rules(ctx context.Context) (catalog.Rules, error) {
	if s.here() == nil {
		if final := s.rules.Load(); final != nil {
			return *final, nil
		}
		if s.level() < 2 {
			return catalog.Rules{Level: 1}, nil
		}
	}
	r, err := s.ask(ctx, readCall{Kind: readRules})
	if err == nil && r.Rules.Final() {
		s.rules.Store(&r.Rules)
	}
	return r.Rules, err
}

// setDigests gives the directories of an answer digests that follow from one for the whole space.
// So it is at level 1: programs list more than they need, and never miss a change.
func (r readReply) setDigests(of catalog.Digest) {
	for i, e := range r.Entries {
		if e.IsDir {
			r.Entries[i].Digest = of.And(e.Node[:])
		}
	}
}

// drawDigests is for an answer of another box: at level 1 it does not tell where its state is.
func (r readReply) drawDigests() {
	if slices.ContainsFunc(r.Entries, func(e catalog.Entry) bool { return e.IsDir && e.Digest == catalog.Digest{} }) {
		var drawn catalog.Digest
		rand.Read(drawn[:]) // never fails (crypto/rand, Go 1.24)
		r.setDigests(drawn)
	}
}
