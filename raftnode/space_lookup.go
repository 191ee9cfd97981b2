package raftnode

import (
	"context"
	"crypto/rand"
	"path"
	"slices"

	"redhen/raftnode/fsm/catalog"
)

// Questions that level 2 brought. A replica here answers them at every level. Without one they
// go to the boxes that read that level; ErrOutdatedBox when none of those holds the space.

// ListReverse is List from the other end, beginning in front of the name before ("" for the last).
func (s *Space) ListReverse(ctx context.Context, path, before string, limit int) ([]catalog.Entry, error) {
	return s.listPages(ctx, readListReverse, path, before, limit)
}

// Find returns files in a directory and below it by their kind and time, the newest first; more
// says that there may be others (Query.Behind).
func (s *Space) Find(ctx context.Context, path string, q catalog.Query, limit int) (found []catalog.SearchResult, more bool, err error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readFind, Path: path, Query: q, Limit: limit})
	return r.Found, r.Truncated || len(r.Found) == clampLimit(limit), err
}

// Locate returns, as Find has it, the file or directory whose NodeID begins with a prefix of at least catalog.MinNodeIDPrefix
// bytes. It is catalog.ErrNotFound when there is none, or that is removed.
func (s *Space) Locate(ctx context.Context, prefix []byte) (catalog.SearchResult, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readLocate, Prefix: prefix})
	if err != nil || len(r.Found) != 1 {
		return catalog.SearchResult{}, errOrNotFound(err)
	}
	return r.Found[0], nil
}

// LookupName returns what is in the way of a name in a directory, as List has it: it has that
// name, or one that counts as the same. It is nil when nothing is. Old boxes can answer, too.
func (s *Space) LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	if s.localReplica() == nil && s.level() < 2 {
		return s.lookupNameAtLevel1(ctx, dir, name)
	}
	r, err := s.readWithRetry(ctx, readRequest{Kind: readLookupName, Path: dir, Cursor: name})
	if err != nil || len(r.Entries) == 0 {
		return nil, err
	}
	return &r.Entries[0], nil
}

func (s *Space) lookupNameAtLevel1(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	if catalog.NeedsKeyConversion(name) { // the space may have switched before this box has heard
		if e, err := s.Stat(ctx, path.Join(dir, name)); err == nil {
			return &e, nil
		}
	}
	near, err := s.List(ctx, dir, catalog.ListCursorBefore(name), 1)
	if err != nil || len(near) == 0 || !catalog.SameNameAtLevel1(near[0].Name, name) {
		return nil, err
	}
	return &near[0], nil
}

// Rules returns by which rules the space is kept. Old boxes are not asked.
func (s *Space) Rules(ctx context.Context) (catalog.FormatState, error) {
	if s.localReplica() == nil {
		if final := s.finalRules.Load(); final != nil {
			return *final, nil
		}
		if s.level() < 2 {
			return catalog.FormatState{Level: 1}, nil
		}
	}
	r, err := s.readWithRetry(ctx, readRequest{Kind: readRules})
	if err == nil && r.Rules.IsFullyUpgraded() {
		s.finalRules.Store(&r.Rules)
	}
	return r.Rules, err
}

// setDigests gives the directories of an answer digests that follow from one for the whole space.
// So it is at level 1: programs list more than they need, and never miss a change.
func (r readReply) setDigests(spaceDigest catalog.Digest) {
	for i, e := range r.Entries {
		if e.IsDir {
			r.Entries[i].Digest = spaceDigest.Extend(e.Node[:])
		}
	}
}

// fillRandomDigests is for an answer of another box: at level 1 it does not tell where its state is.
func (r readReply) fillRandomDigests() {
	if slices.ContainsFunc(r.Entries, func(e catalog.Entry) bool { return e.IsDir && e.Digest == catalog.Digest{} }) {
		var random catalog.Digest
		rand.Read(random[:]) // never fails (crypto/rand, Go 1.24)
		r.setDigests(random)
	}
}
