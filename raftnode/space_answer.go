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

// readLocal answers a read from a local replica. At format level 1, the catalog stores no directory
// digests (hashes by which clients detect changes), so readLocal derives them from the replica's
// log position. It includes the Raft term, so that two diverged histories with the same era and
// index get different digests.
func (s *Space) readLocal(rep *replica, q readRequest) (r readReply, err error) {
	isLevel1, now := rep.formatLevel() < 2, rep.catalogClock()
	var position []byte
	err = s.withReadView(rep, func(v readView) error {
		if now := s.core.now(); rep.isFallback() && !s.readTokenTracker.allowsFallback(now) || !s.readTokenTracker.admitView(now, v) {
			return fmt.Errorf("%w: %w", ErrPartitioned, errReplicaBehind)
		}
		applied, open := v.statePos.Index, v.pendingDigest
		// mutant: omit uncommitted writes from a folder digest
		position = binary.BigEndian.AppendUint64(open[:], applied)
		r, err = s.queryOrSearch(v.View, q, now)
		return err
	})
	if isLevel1 {
		_, term := rep.StateStore.AppliedPosition()
		r.deriveDirectoryDigests(catalog.Digest{}.Extend(fmt.Append(position, uint64(s.id), rep.Membership().Era, term)))
	}
	return r, err
}

// clampRowLimit returns the maximum number of rows in one reply, given the requested limit.
func clampRowLimit(limit int) int {
	if limit <= 0 || limit > maxListRows {
		return maxListRows
	}
	return limit
}

// queryCatalog answers any read request except a search from a catalog view.
func queryCatalog(v catalog.View, q readRequest, now catalog.Clock) (r readReply, err error) {
	switch q.Kind {
	case readKindStat:
		var e catalog.Entry
		if e, err = v.Stat(q.Path); err == nil {
			r.Entries = []catalog.Entry{e}
		}
	case readKindList, readKindListReverse, readKindFind, readKindLookupName:
		return queryDirectory(v, q)
	case readKindVersions:
		var e catalog.Entry
		if e, err = v.Stat(q.Path); err == nil {
			r.FileVersions = v.Versions(e.Node)
		}
	case readKindTrash:
		r.IsTrashFiltered = q.TrashReader != nil
		if r.IsTrashFiltered {
			r.Trash = v.ListTrashFor(*q.TrashReader, q.Cursor, clampRowLimit(q.Limit))
		} else {
			r.Trash = v.ListTrash(q.Cursor, clampRowLimit(q.Limit))
		}
	case readKindMemberBytes:
		r.BytesByMember = v.BytesByMember(q.MemberFolders)
	case readKindRetained:
		r.Retained = v.QueryRetained(q.Retained, now.CatalogTime)
	case readKindLocks:
		r.Locks = v.Locks(catalog.Clock{CatalogTime: now.CatalogTime, WallTime: cmp.Or(q.RequesterWallTime, now.WallTime)})
	case readKindSpaceStats:
		r.Stats = v.Stats()
	case readKindLocate:
		if found, ok := v.FindByIDPrefix(q.NodeIDPrefix); ok {
			r.SearchResults = []catalog.SearchResult{found}
		}
	case readKindObjects:
		r = q.Objects.answer(v)
	case readKindFormatState:
		r.FormatState = v.FormatState()
	default:
		err = errors.New("read: unknown kind")
	}
	return r, err
}

// queryDirectory answers a request about the contents of a directory.
func queryDirectory(v catalog.View, q readRequest) (r readReply, err error) {
	dir, err := v.Stat(q.Path)
	switch {
	case err != nil:
	case !dir.IsDir:
		err = catalog.ErrNotDirectory
	case q.Kind == readKindList:
		r.Entries = v.List(dir.Node, q.Cursor, clampRowLimit(q.Limit))
	case q.Kind == readKindListReverse:
		r.Entries = v.ListReverse(dir.Node, q.Cursor, clampRowLimit(q.Limit))
	case q.Kind == readKindFind:
		r.SearchResults = v.FindFiles(dir.Node, q.Query, clampRowLimit(q.Limit))
	default:
		if e, ok := v.LookupFolded(dir.Node, q.Cursor); ok {
			r.Entries = []catalog.Entry{e}
		}
	}
	return r, err
}

// serveRead answers another box's read from the local replica.
func (ss *spaceRegistry) serveRead(ctx context.Context, from ident.BoxID, q readRequest) (readReply, error) {
	if q.Kind == readKindOutboxQuery {
		return ss.serveOutboxQuery(q), nil
	}
	if ss.core.replicas.get(q.Shard) == nil || q.Shard == ident.CircleShard { // checked first, so that no Space is created for an arbitrary ID
		return readReply{ErrorCode: codeNoReplica}, nil
	}
	s := ss.Space(q.Shard)
	rep := s.localReplica()
	if rep == nil {
		return readReply{ErrorCode: codeNoReplica}, nil
	}
	applied, err := s.waitForRequestedIndex(ctx, rep, q)
	var r readReply
	switch {
	case err != nil:
	case q.Kind == readKindCheckToken:
		r, err = s.serveReadTokenCheck(ctx, rep, from, q)
	default:
		r, err = s.readForPeer(rep, from, q)
	}
	if err != nil { // keep the reply's read token even after an error, because "not found" also tells the reader something about the state of the space
		r = readReply{ErrorCode: replyCodeOf(err), ShownToken: r.ShownToken, CoversShownToken: r.CoversShownToken}
	}
	if len(r.Trash) > 0 && ss.core.circleReader.boxFormatLevel(from) < catalog.DeviceMinFormatLevel {
		for i := range r.Trash {
			r.Trash[i].IsRewound = false // that box would reject the field
		}
	}
	r.AppliedIndex, r.Partitioned = applied, q.ShownToken != nil && rep.isPartitioned()
	return r.truncateToFrame(), nil
}

// waitForRequestedIndex waits until the local replica has applied q.MinIndex, the log index that
// readers on the asking box have already seen. It returns the index that the reply is then
// guaranteed to reflect, or zero if there is no guarantee. A box that has just started does not
// know what its readers saw, and sends no index. For such a box, the replica first catches up with
// the leader if it can.
func (s *Space) waitForRequestedIndex(ctx context.Context, rep *replica, q readRequest) (applied uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, readRetryTimeout/2)
	defer cancel()
	switch {
	case q.AllowStale:
		return 0, nil
	case q.MinIndex > rep.LastLogPosition().Index && s.loop.readBarrier(ctx, s.id) == nil: // the replica is up to date yet lacks the index, so the index is from a diverged history and is ignored
		return rep.AppliedIndex(), nil
	case q.MinIndex > 0 && rep.waitForIndex(ctx, q.MinIndex) != nil:
		return 0, errReplicaBehind
	case q.MinIndex > 0:
		return q.MinIndex, nil
	}
	if rep.isPartitioned() || s.loop.readBarrier(ctx, s.id) != nil {
		return 0, nil
	}
	return rep.AppliedIndex(), nil
}

// readForPeer answers a read from the box from, which has no usable replica. It applies that box's
// pending writes on top of the local state, so that the box gets the same answer as from a replica
// of its own.
func (s *Space) readForPeer(rep *replica, from ident.BoxID, q readRequest) (r readReply, err error) {
	if q.Kind == readKindSearch {
		q.Limit = min(q.Limit, maxSearchResults)
	}
	err = s.withPeerReadView(rep, from, q, func(v readView) error {
		if required, ok := decodeReadToken(q.RequiredToken); q.RequiredToken != nil && (!ok || v.checkStillCovers(required) != nil) {
			return errReplicaBehind
		}
		r, err = s.queryOrSearch(v.View, q, rep.catalogClock())
		v.addTokenToReply(q, &r)
		return err
	})
	return r, err
}

// withPeerReadView is like withReadView for a read from another box.
func (s *Space) withPeerReadView(rep *replica, from ident.BoxID, q readRequest, fn func(readView) error) error {
	var theirs []catalog.Write
	for _, b := range q.RequesterPendingWrites {
		w, err := catalog.DecodeWrite(b)
		if err != nil || w.ID.Box != from {
			return errors.New("read: pending write is invalid or not from the requesting box")
		}
		theirs = append(theirs, w)
	}
	return s.withReadView(rep, func(v readView) error {
		layer := kv.NewLayer(v.Reader)
		if _, err := applyToLayer(layer, &s.core.changeLog, v.statePos.Index+uint64(len(v.writes())), theirs); err != nil {
			return err
		}
		v.Reader = layer
		v.uncommittedWrites = mergeWriteRanges(v.uncommittedWrites, v.uncommittedRanges(theirs))
		return fn(v)
	})
}

func replyCodeOf(err error) string {
	if errors.Is(err, errReplicaBehind) {
		return codeReplicaBehind
	}
	for code, e := range replyCodeErrors() {
		if errors.Is(err, e) {
			return code
		}
	}
	return codeNoReplica
}
