package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// serviceRead is the RPC service through which a box without a replica reads from a box that has
// one.
const serviceRead = "redhen/read/1"

// Limits of one request or reply.
const (
	maxListRows                 = 1000 // rows in one reply to List or ListTrash
	maxSearchResults            = 200
	maxPendingWriteBytesPerRead = 256 << 10 // bytes of unresolved writes in one request; older writes are sent first
)

const (
	readRetryTimeout  = 2 * time.Second        // how long a read is retried while no replica answers
	readReopenTimeout = 30 * time.Second       // how long a read waits for a local replica whose files are being reopened
	readHedgeDelay    = 400 * time.Millisecond // how long to wait for one box before also asking the next
)

// readKind says what a request to read from a space asks for. The values are sent over the network
// and must never be reused.
type readKind uint8

const (
	readKindStat       readKind = 1
	readKindList       readKind = 2
	readKindVersions   readKind = 3
	readKindTrash      readKind = 4
	readKindLocks      readKind = 5
	readKindSearch     readKind = 6
	readKindSpaceStats readKind = 7

	// The following kinds exist from format level 2 on.
	readKindListReverse readKind = 8
	readKindFind        readKind = 9
	readKindLookupName  readKind = 10
	readKindFormatState readKind = 11
	readKindLocate      readKind = 12
	readKindCheckToken  readKind = 13 // see Space.CheckReadToken
	readKindOutboxQuery readKind = 14 // asks whether a write in RequiredToken is still pending on the receiver; needs no replica

	readKindObjects readKind = 15 // from format level 3 on

	readKindRetained readKind = 20 // from format level 4 on

	// The following kinds exist from format level 5 on.
	readKindChanges     readKind = 21
	readKindMemberBytes readKind = 22
	readKindOwnTrashed  readKind = 23
)

// readRequest is one query about a space.
type readRequest struct {
	Shard                  ident.ShardID `cbor:"1,keyasint"`
	Kind                   readKind      `cbor:"2,keyasint"`
	Path                   string        `cbor:"3,keyasint,omitempty"` // for a search, the text to search for
	Cursor                 string        `cbor:"4,keyasint,omitempty"`
	Limit                  int           `cbor:"5,keyasint,omitempty"`
	MinIndex               uint64        `cbor:"6,keyasint,omitempty"` // the state must have applied at least this index
	RequesterPendingWrites [][]byte      `cbor:"7,keyasint,omitempty"` // encoded writes that the asking box accepted and the state may lack
	AllowStale             bool          `cbor:"8,keyasint,omitempty"` // answer from whatever the state has

	// The following fields are sent from format level 2 on.
	Query             catalog.FileQuery `cbor:"9,keyasint,omitzero"`
	RequesterWallTime int64             `cbor:"10,keyasint,omitempty"` // the asker's wall clock, in which lock expiry times are reported
	NodeIDPrefix      []byte            `cbor:"11,keyasint,omitempty"` // prefix of a node ID
	RequiredToken     []byte            `cbor:"12,keyasint,omitempty"` // an encoded read token that the reply must cover
	ShownToken        []byte            `cbor:"13,keyasint,omitempty"` // read token for the data that the asker has seen; if set, the receiver fills in ShownToken, CoversShownToken and Partitioned in its reply

	Objects objectRead `cbor:"14,keyasint,omitzero"` // for readKindObjects

	Retained catalog.RetainedQuery `cbor:"20,keyasint,omitzero"`  // for readKindRetained
	Scope    *catalog.Scope        `cbor:"21,keyasint,omitempty"` // limits the read to a shared folder; from format level 4 on

	// The following fields are sent only to a box that supports format level 5.
	TrashReader   *catalog.TrashReader  `cbor:"22,keyasint,omitempty"` // limits readKindTrash in an album
	MemberFolders catalog.MemberFolders `cbor:"23,keyasint,omitempty"` // for readKindMemberBytes

	needsCaughtUpReplica bool // not sent; accept only a reply from a replica that has first caught up with the leader
}

// readReply answers a [readRequest]. An ErrorCode of codeNotFound means that the path does not
// exist.
type readReply struct {
	Entries          []catalog.Entry        `cbor:"1,keyasint,omitempty"`
	FileVersions     []catalog.FileVersion  `cbor:"2,keyasint,omitempty"`
	Trash            []catalog.TrashEntry   `cbor:"3,keyasint,omitempty"`
	Locks            []catalog.Lock         `cbor:"4,keyasint,omitempty"`
	SearchResults    []catalog.SearchResult `cbor:"5,keyasint,omitempty"`
	Stats            catalog.Stats          `cbor:"6,keyasint,omitempty"`
	ErrorCode        string                 `cbor:"7,keyasint,omitempty"`
	Truncated        bool                   `cbor:"8,keyasint,omitempty"` // the list was truncated to fit in a frame
	AppliedIndex     uint64                 `cbor:"9,keyasint,omitempty"` // applied log index of the replica that answered; zero if it may be behind what the asker has seen
	FormatState      catalog.FormatState    `cbor:"10,keyasint,omitzero"`
	ShownToken       []byte                 `cbor:"11,keyasint,omitempty"` // an encoded read token for the view that the reply was read from
	CoversShownToken bool                   `cbor:"12,keyasint,omitempty"` // the data that the reply was read from includes all that the request's ShownToken covers
	Partitioned      bool                   `cbor:"13,keyasint,omitempty"` // the answering box is partitioned

	Retained catalog.RetainedPage `cbor:"20,keyasint,omitzero"` // answers readKindRetained

	Changes         []catalog.Change          `cbor:"21,keyasint,omitempty"` // answers readKindChanges
	BytesByMember   map[ident.AccountID]int64 `cbor:"22,keyasint,omitempty"` // answers readKindMemberBytes
	IsTrashFiltered bool                      `cbor:"23,keyasint,omitempty"` // the request's TrashReader was applied

	// The following fields answer readKindObjects.
	Objects            *catalog.ObjectPage `cbor:"14,keyasint,omitempty"`
	ObjectHistoryStart int64               `cbor:"15,keyasint,omitempty"`
}

// truncateToFrame truncates the lists until the reply fits in a frame. The properties of entries
// can be large.
func (r readReply) truncateToFrame() readReply {
	for len(r.Entries) > 1 && len(wire.MustMarshal(r)) > wire.MaxFrameSize {
		r.Entries, r.Truncated = r.Entries[:len(r.Entries)/2], true
	}
	for len(r.SearchResults) > 1 && len(wire.MustMarshal(r)) > wire.MaxFrameSize {
		r.SearchResults, r.Truncated = r.SearchResults[:len(r.SearchResults)/2], true
	}
	for len(r.Changes) > 1 && len(wire.MustMarshal(r)) > wire.MaxFrameSize {
		r.Changes = r.Changes[:len(r.Changes)/2]
	}
	return r
}

// Values of readReply.ErrorCode. See replyCodeErrors for the errors that they stand for.
const (
	codeNoReplica     = "not-here"
	codeReplicaBehind = "behind"
	codeNotFound      = "missing"
	codeNotDirectory  = "not-directory"
	codeBadName       = "bad-name"
	codeTokenLost     = "lost" // only in reply to readKindCheckToken
)

// errReplicaBehind means that a replica does not have everything that local readers have seen.
var errReplicaBehind = errors.New("the replica is behind")

func replyCodeErrors() map[string]error {
	return map[string]error{
		codeNotFound:     catalog.ErrNotFound,
		codeNotDirectory: catalog.ErrNotDirectory,
		codeBadName:      catalog.ErrBadName,
		codeTokenLost:    ErrTokenLost,
	}
}

// Stat returns the entry at a path. The path of the root is "".
func (s *Space) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindStat, Path: path})
	if err != nil || len(r.Entries) != 1 {
		return catalog.Entry{}, errOrNotFound(err)
	}
	return r.Entries[0], nil
}

func errOrNotFound(err error) error {
	if err == nil {
		return catalog.ErrNotFound
	}
	return err
}

// List returns at most limit entries of a directory, ordered by name. It starts with the entry that
// follows the name given as after, or with the first entry if after is "". The contents of the
// entries have only their size set.
func (s *Space) List(ctx context.Context, path, after string, limit int) ([]catalog.Entry, error) {
	return listPages(ctx, s.readWithRetry, readKindList, path, after, limit)
}

func listPages(ctx context.Context, read func(context.Context, readRequest) (readReply, error), kind readKind, path, after string, limit int) ([]catalog.Entry, error) {
	var list []catalog.Entry
	for {
		r, err := read(ctx, readRequest{Kind: kind, Path: path, Cursor: after, Limit: limit - len(list)})
		if err != nil {
			return nil, err
		}
		if list == nil && !r.Truncated {
			return r.Entries, nil
		}
		list = append(list, r.Entries...)
		if !r.Truncated || len(list) >= limit {
			return list, nil
		}
		after = list[len(list)-1].Name
	}
}

// Versions returns the retained versions of a file, newest first.
func (s *Space) Versions(ctx context.Context, path string) ([]catalog.FileVersion, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindVersions, Path: path})
	return r.FileVersions, err
}

// ListTrash returns at most limit files and directories from the trash, starting at the cursor
// from.
func (s *Space) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindTrash, Cursor: from, Limit: limit})
	return r.Trash, err
}

// TrashedContent returns the content of a file in the trash. It reads only the local replica and this
// box's pending writes, and returns false if this box has no replica or the file is unknown.
func (s *Space) TrashedContent(node catalog.NodeID) (c manifest.Content, ok bool) {
	rep := s.localReplica()
	if rep == nil {
		return c, false
	}
	err := s.withView(rep, func(v catalog.View) error {
		if versions := v.Versions(node); len(versions) > 0 {
			c, ok = versions[0].Content, true
		}
		return nil
	})
	return c, ok && err == nil
}

// TrashedFolderContents is like TrashedContent for a folder. It returns the fingerprints of all
// versions of all files below the folder.
func (s *Space) TrashedFolderContents(node catalog.NodeID) (contents []manifest.Fingerprint, ok bool) {
	rep := s.localReplica()
	if rep == nil {
		return nil, false
	}
	err := s.withView(rep, func(v catalog.View) error {
		for c := range v.ContentsUnder(node) {
			contents = append(contents, c.Fingerprint())
		}
		return nil
	})
	return contents, err == nil
}

// Locks returns the active locks.
func (s *Space) Locks(ctx context.Context) ([]catalog.Lock, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindLocks})
	return r.Locks, err
}

// Search returns at most limit entries whose names contain all words of text. more is true if there
// may be further results. If no local replica can answer, another box does, and returns at most
// [maxSearchResults] entries.
func (s *Space) Search(ctx context.Context, text string, limit int) (found []catalog.SearchResult, more bool, err error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindSearch, Path: text, Limit: limit})
	return r.SearchResults, s.hasMoreSearchResults(r, limit), err
}

func (s *Space) hasMoreSearchResults(r readReply, limit int) bool {
	return r.Truncated || len(r.SearchResults) >= limit || len(r.SearchResults) == maxSearchResults && s.localReplica() == nil
}

// Stats returns how much data the space holds.
func (s *Space) Stats(ctx context.Context) (catalog.Stats, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindSpaceStats})
	return r.Stats, err
}

// readWithRetry answers a read from the local replica, or else from the first other replica that
// can. It waits briefly for a replica that is about to start, is moving, or is being restored. It
// waits longer if only the local replica can answer and a slow disk is still reopening its files.
func (s *Space) readWithRetry(ctx context.Context, q readRequest) (readReply, error) {
	if s.shouldFailFast(ctx) {
		return readReply{}, cmp.Or(s.errIfLost(), ErrPartitioned)
	}
	q.Shard = s.id
	start := time.Now()
	retryCtx, cancel := context.WithTimeout(ctx, readRetryTimeout)
	defer cancel()
	for {
		r, err := s.readOnce(ctx, q)
		if !errors.Is(err, ErrPartitioned) && !errors.Is(err, ErrSpaceNotFound) && !errors.Is(err, kv.ErrDamaged) && !errors.Is(err, kv.ErrClosed) {
			return r, err
		}
		if sleepCtx(retryCtx, minRetryDelay) {
			continue
		}
		r, err = s.readStale(ctx, q, err)
		isReopening := errors.Is(err, kv.ErrClosed) && s.core.lifetimeCtx.Err() == nil
		if !isReopening || time.Since(start) > readReopenTimeout || !sleepCtx(ctx, minRetryDelay) {
			return r, err
		}
	}
}

// readStale is the last resort after a read has failed with err because no replica has everything
// that local readers have seen, for example during a leader election. It answers from whatever
// state is available, with this box's last writes on top, because that is better than no answer.
func (s *Space) readStale(ctx context.Context, q readRequest, err error) (readReply, error) {
	if rep := s.fallbackReplica(); rep != nil && !errors.Is(err, errReplicaBehind) {
		return s.readLocal(rep, q)
	}
	if rep := s.core.replicas.get(s.id); rep != nil && rep.failure() != nil && !errors.Is(err, ErrPartitioned) && (rep.isLogLost() || errors.Is(rep.failure(), ErrStateCorrupt) || errors.Is(rep.failure(), kv.ErrDamaged)) {
		return readReply{}, ErrStateCorrupt // the cause is the damaged local replica, not an unreachable house
	}
	if !errors.Is(err, errReplicaBehind) || ctx.Err() != nil {
		return readReply{}, err
	}
	q.AllowStale = true
	return s.readOnce(ctx, q)
}

func (s *Space) readOnce(ctx context.Context, q readRequest) (readReply, error) {
	if rep := s.servingReplica(); rep != nil {
		return s.readLocal(rep, q)
	}
	return s.readRemote(ctx, q)
}

// readRemote sends a read to the other boxes that have a replica of the space. The request includes
// this box's pending writes, so that the answer is the one that a local replica would give.
func (s *Space) readRemote(ctx context.Context, q readRequest) (readReply, error) {
	if err := s.errIfLost(); err != nil {
		return readReply{}, err
	}
	holders := s.core.circleReader.otherReplicaHolders(s.id)
	if len(holders) == 0 {
		return readReply{}, ErrSpaceNotFound
	}
	if holders = s.core.circleReader.boxesSupportingReadKind(holders, q.Kind); len(holders) == 0 {
		return readReply{}, ErrOutdatedBox
	}
	if s.formatLevel() >= 2 {
		q.RequesterWallTime = s.core.now().UnixMilli()
	}
	q, updateCount := s.readTokenTracker.addTokensToRequest(s.core.now(), q)
	q.MinIndex, q.RequesterPendingWrites = s.readRequirements(q.AllowStale)
	seen := q.MinIndex
	// mutant: let a lagging remote replica pass a read barrier
	if q.needsCaughtUpReplica {
		q.MinIndex = 0 // makes the other box catch up with the leader first; see waitForRequestedIndex
	}
	r, err := s.hedgedRead(ctx, q, s.sortBoxesForRead(holders))
	if err != nil {
		return r, fmt.Errorf("%w: %w", ErrPartitioned, err)
	}
	s.recordSeenIndex(seen, r.AppliedIndex)
	if r.ErrorCode != codeTokenLost && (!q.needsCaughtUpReplica || r.ShownToken != nil) {
		s.readTokenTracker.recordReply(s.core.now(), r, updateCount, r.AppliedIndex >= seen)
	}
	r.fillRandomDigests()
	return r, replyCodeErrors()[r.ErrorCode]
}

// sortBoxesForRead sorts the boxes that have a replica into the order in which a read asks them.
// Reachable boxes at format level 2 come first, because they return a read token with each reply.
// Within each group, the nearest is first.
func (s *Space) sortBoxesForRead(holders []ident.BoxID) []ident.BoxID {
	var first, rest []ident.BoxID
	for _, box := range s.core.peerTracker.SortByRTT(holders) {
		if s.core.circleReader.canCallLevel2RPCs(box) {
			first = append(first, box)
		} else {
			rest = append(rest, box)
		}
	}
	return append(first, rest...)
}

// hedgedRead asks the boxes in order and returns the first answer. It asks the next box when one
// fails, or in parallel when one is slow.
func (s *Space) hedgedRead(ctx context.Context, q readRequest, boxes []ident.BoxID) (readReply, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the requests that are still running
	type answer struct {
		r   readReply
		err error
	}
	answers := make(chan answer, len(boxes))
	next := time.NewTimer(0)
	defer next.Stop()
	var last error
	for asked, failed := 0, 0; failed < len(boxes); {
		select {
		case <-next.C:
			if asked < len(boxes) {
				box := boxes[asked]
				asked++
				go func() { // ends with its call, which ends with ctx
					r, err := s.readFromBox(ctx, q, box)
					answers <- answer{r, err}
				}()
				next.Reset(readHedgeDelay)
			}
		case a := <-answers:
			if a.err == nil {
				return a.r, nil
			}
			last = a.err
			failed++
			next.Reset(0)
		case <-ctx.Done():
			return readReply{}, errors.Join(last, ctx.Err())
		}
	}
	return readReply{}, last
}

// readFromBox sends a read request to one box.
func (s *Space) readFromBox(ctx context.Context, q readRequest, box ident.BoxID) (r readReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	if s.core.circleReader.boxFormatLevel(box) < 2 {
		if q.ShownToken = nil; q.RequiredToken != nil {
			return r, fmt.Errorf("%w at %s, which cannot check read tokens", errReplicaBehind, box.Short())
		}
	}
	if s.core.circleReader.boxFormatLevel(box) < catalog.MemberQueryMinFormatLevel {
		q = q.withoutMemberFields()
	}
	err = s.core.rpc.Call(ctx, box, serviceRead, q, &r)
	if err == nil && q.ShownToken != nil && r.ErrorCode != codeNoReplica {
		s.readTokenTracker.recordResponderPartitioned(s.core.now(), r.Partitioned)
	}
	switch {
	case err != nil:
	case r.ErrorCode == codeNoReplica:
		err = fmt.Errorf("no replica at %s", box.Short())
	case r.ErrorCode == codeReplicaBehind, q.needsCaughtUpReplica && r.AppliedIndex == 0:
		err = fmt.Errorf("%w at %s", errReplicaBehind, box.Short())
	}
	return r, err
}

// readRequirements returns what another box needs in order to show what local readers have seen:
// the minimum log index, and this box's pending writes in encoded form. If recent is set, the
// writes also include the last completed ones, which a lagging replica may lack.
func (s *Space) readRequirements(recent bool) (index uint64, own [][]byte) {
	ws := s.outbox.VisibleWrites()
	if recent {
		s.mu.Lock()
		ws = append(slices.Clone(s.recentWrites), ws...)
		s.mu.Unlock()
	}
	size := 0
	for _, w := range ws {
		b, err := catalog.EncodeWrite(w)
		if size += len(b); err != nil || size > maxPendingWriteBytesPerRead {
			break
		}
		own = append(own, b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seenLogIndex, own
}

// recordSeenIndex records index, the log index from which another box answered a read, so that the
// next box that answers must have applied at least as much. asked is the minimum index that was
// recorded when the request was made.
func (s *Space) recordSeenIndex(asked, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index > 0 && s.seenLogIndex == asked { // accept an index below asked, which happens if asked came from a diverged history
		s.seenLogIndex = index
	}
	s.seenLogIndex = max(s.seenLogIndex, index)
}
