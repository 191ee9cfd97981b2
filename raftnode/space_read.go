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
)

// serviceRead is the service by which a box without a replica asks one that has it.
const serviceRead = "redhen/read/1"

// Limits of one answer.
const (
	maxList   = 1000 // rows of one List or Removed
	maxSearch = 200
	maxOwn    = 256 << 10 // bytes of unsettled writes in one question; the older go first
)

const (
	readRetryFor = 2 * time.Second        // how long a read is tried again that no replica answers
	readHedge    = 400 * time.Millisecond // how long one box is waited for before the next is asked beside it
)

// readKind says what is asked. The numbers are sent: never reused.
type readKind uint8

const (
	readStat     readKind = 1
	readList     readKind = 2
	readVersions readKind = 3
	readRemoved  readKind = 4
	readLocks    readKind = 5
	readSearch   readKind = 6
	readStats    readKind = 7

	// From level 2 on.
	readBack   readKind = 8
	readFind   readKind = 9
	readNamed  readKind = 10
	readRules  readKind = 11
	readLocate readKind = 12
	readHas    readKind = 13 // Space.Has
	readWaits  readKind = 14 // whether one of the open writes of Has is in the outbox; also of a box without a replica
)

// readCall is one question about a space.
type readCall struct {
	Shard ident.ShardID `cbor:"1,keyasint"`
	Kind  readKind      `cbor:"2,keyasint"`
	Path  string        `cbor:"3,keyasint,omitempty"` // or the text to search for
	From  string        `cbor:"4,keyasint,omitempty"`
	Limit int           `cbor:"5,keyasint,omitempty"`
	Index uint64        `cbor:"6,keyasint,omitempty"` // the state must have applied so much
	Own   [][]byte      `cbor:"7,keyasint,omitempty"` // catalog.Write: what the asking box accepted and the state may lack
	Any   bool          `cbor:"8,keyasint,omitempty"` // whatever the state has

	// From level 2 on.
	Query  catalog.Query `cbor:"9,keyasint,omitzero"`
	Date   int64         `cbor:"10,keyasint,omitempty"` // on the asker's wall, by which the ends of locks are told
	Prefix []byte        `cbor:"11,keyasint,omitempty"` // of a NodeID
	Has    []byte        `cbor:"12,keyasint,omitempty"` // a packed extent, of which the answer must show all
	Shown  []byte        `cbor:"13,keyasint,omitempty"` // one that other boxes have shown; it asks for the reply's Shown, Covers and Apart

	barrier bool // not sent: only an answer from behind a barrier counts
}

// readReply answers it. Missing says that the path leads nowhere.
type readReply struct {
	Entries  []catalog.Entry   `cbor:"1,keyasint,omitempty"`
	Versions []catalog.Version `cbor:"2,keyasint,omitempty"`
	Removed  []catalog.Removed `cbor:"3,keyasint,omitempty"`
	Locks    []catalog.Lock    `cbor:"4,keyasint,omitempty"`
	Found    []catalog.Found   `cbor:"5,keyasint,omitempty"`
	Stats    catalog.Stats     `cbor:"6,keyasint,omitempty"`
	Code     string            `cbor:"7,keyasint,omitempty"`
	More     bool              `cbor:"8,keyasint,omitempty"` // the list was cut to fit a frame
	Applied  uint64            `cbor:"9,keyasint,omitempty"` // of the state that answered; zero when it may be behind what the asker saw
	Rules    catalog.Rules     `cbor:"10,keyasint,omitzero"`
	Shown    []byte            `cbor:"11,keyasint,omitempty"` // a packed mark of what the answer was read from
	Covers   bool              `cbor:"12,keyasint,omitempty"` // that has all of the call's Shown
	Apart    bool              `cbor:"13,keyasint,omitempty"` // the box that answers is
}

// fit cuts a list of entries until the reply fits a frame: their properties may be large.
func (r readReply) fit() readReply {
	for len(r.Entries) > 1 && len(wire.MustMarshal(r)) > wire.MaxFrame {
		r.Entries, r.More = r.Entries[:len(r.Entries)/2], true
	}
	for len(r.Found) > 1 && len(wire.MustMarshal(r)) > wire.MaxFrame {
		r.Found, r.More = r.Found[:len(r.Found)/2], true
	}
	return r
}

// The codes of readReply, and the errors they stand for.
const (
	codeNotHere      = "not-here"
	codeBehind       = "behind"
	codeMissing      = "missing"
	codeNotDirectory = "not-directory"
	codeBadName      = "bad-name"
	codeLost         = "lost" // to readHas alone
)

// errBehind says that a replica has not all that readers here have seen.
var errBehind = errors.New("the replica is behind")

func codes() map[string]error {
	return map[string]error{
		codeMissing:      catalog.ErrNotFound,
		codeNotDirectory: catalog.ErrNotDirectory,
		codeBadName:      catalog.ErrBadName,
		codeLost:         ErrMarkLost,
	}
}

// Stat returns what stands at a path; the root is "".
func (s *Space) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	r, err := s.ask(ctx, readCall{Kind: readStat, Path: path})
	if err != nil || len(r.Entries) != 1 {
		return catalog.Entry{}, orMissing(err)
	}
	return r.Entries[0], nil
}

func orMissing(err error) error {
	if err == nil {
		return catalog.ErrNotFound
	}
	return err
}

// List returns at most limit entries of a directory in the order of their names,
// beginning behind the name after ("" for the first). Their contents have a size only.
func (s *Space) List(ctx context.Context, path, after string, limit int) ([]catalog.Entry, error) {
	return s.list(ctx, readList, path, after, limit)
}

func (s *Space) list(ctx context.Context, kind readKind, path, after string, limit int) ([]catalog.Entry, error) {
	var list []catalog.Entry
	for {
		r, err := s.ask(ctx, readCall{Kind: kind, Path: path, From: after, Limit: limit - len(list)})
		if err != nil {
			return nil, err
		}
		if list == nil && !r.More {
			return r.Entries, nil
		}
		list = append(list, r.Entries...)
		if !r.More || len(list) >= limit {
			return list, nil
		}
		after = list[len(list)-1].Name
	}
}

// Versions returns the kept versions of a file, the newest first.
func (s *Space) Versions(ctx context.Context, path string) ([]catalog.Version, error) {
	r, err := s.ask(ctx, readCall{Kind: readVersions, Path: path})
	return r.Versions, err
}

// Removed returns at most limit removed files and directories, from a cursor on.
func (s *Space) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	r, err := s.ask(ctx, readCall{Kind: readRemoved, From: from, Limit: limit})
	return r.Removed, err
}

// Locks returns the locks in force.
func (s *Space) Locks(ctx context.Context) ([]catalog.Lock, error) {
	r, err := s.ask(ctx, readCall{Kind: readLocks})
	return r.Locks, err
}

// Search returns at most limit entries whose names have all words of text; more says that
// there may be others. Another box, which answers while none of this one's replicas can,
// gives maxSearch at most.
func (s *Space) Search(ctx context.Context, text string, limit int) (found []catalog.Found, more bool, err error) {
	r, err := s.ask(ctx, readCall{Kind: readSearch, Path: text, Limit: limit})
	return r.Found, r.More || len(r.Found) >= limit || len(r.Found) == maxSearch && s.here() == nil, err
}

// Stats returns how much the space holds.
func (s *Space) Stats(ctx context.Context) (catalog.Stats, error) {
	r, err := s.ask(ctx, readCall{Kind: readStats})
	return r.Stats, err
}

// ask answers from this box's replica, else from the first other one that can. A
// replica that is about to begin, moves or is restored, is waited for a little.
func (s *Space) ask(ctx context.Context, q readCall) (readReply, error) {
	if s.hopeless(ctx) {
		return readReply{}, cmp.Or(s.gone(), ErrApart)
	}
	q.Shard = s.id
	patience, end := context.WithTimeout(ctx, readRetryFor)
	defer end()
	for {
		r, err := s.askOnce(ctx, q)
		if !errors.Is(err, ErrApart) && !errors.Is(err, ErrNoSpace) && !errors.Is(err, kv.ErrDamaged) && !errors.Is(err, kv.ErrClosed) {
			return r, err
		}
		if !pause(patience, retryMin) {
			return s.askAny(ctx, q, err)
		}
	}
}

// askAny is for when nobody has all that readers here have seen, as while a new
// leader is found: an answer from what there is, with the last writes of this box on
// top, is better than none.
func (s *Space) askAny(ctx context.Context, q readCall, err error) (readReply, error) {
	if rep := s.makeshift(); rep != nil && !errors.Is(err, errBehind) {
		return s.answerHere(rep, q)
	}
	if rep := s.replicas.get(s.id); rep != nil && rep.failure() != nil && !errors.Is(err, ErrApart) && (rep.lacksLog() || errors.Is(rep.failure(), ErrStateDamaged) || errors.Is(rep.failure(), kv.ErrDamaged)) {
		return readReply{}, ErrStateDamaged // no other house is to blame
	}
	if !errors.Is(err, errBehind) || ctx.Err() != nil {
		return readReply{}, err
	}
	q.Any = true
	return s.askOnce(ctx, q)
}

func (s *Space) askOnce(ctx context.Context, q readCall) (readReply, error) {
	if rep := s.serving(); rep != nil {
		return s.answerHere(rep, q)
	}
	return s.askOthers(ctx, q)
}

// askOthers has a holder answer, as the replica here would.
func (s *Space) askOthers(ctx context.Context, q readCall) (readReply, error) {
	if err := s.gone(); err != nil {
		return readReply{}, err
	}
	holders := s.circle.holders(s.id)
	if len(holders) == 0 {
		return readReply{}, ErrNoSpace
	}
	if holders = s.circle.readers(holders, q.Kind); len(holders) == 0 {
		return readReply{}, ErrOldBox
	}
	if s.level() >= 2 {
		q.Date = s.now().UnixMilli()
	}
	q, answers := s.marks.question(s.now(), q)
	q.Index, q.Own = s.ownView(q.Any)
	seen := q.Index
	// mutant: a holder that lags passes the barrier
	if q.barrier {
		q.Index = 0 // see enoughFor
	}
	r, err := s.askHolders(ctx, q, s.inOrder(holders))
	if err != nil {
		return r, fmt.Errorf("%w: %w", ErrApart, err)
	}
	s.sawUpTo(seen, r.Applied)
	if r.Code != codeLost && (!q.barrier || r.Shown != nil) {
		s.marks.answered(s.now(), r, answers, r.Applied >= seen)
	}
	r.drawDigests()
	return r, codes()[r.Code]
}

// inOrder returns the holders as they are asked: the nearest first, but before all those in reach that tell what they show.
func (s *Space) inOrder(holders []ident.BoxID) []ident.BoxID {
	var first, rest []ident.BoxID
	for _, box := range s.peers.Nearest(holders) {
		if s.circle.canAsk(box) {
			first = append(first, box)
		} else {
			rest = append(rest, box)
		}
	}
	return append(first, rest...)
}

// askHolders returns the first answer of the boxes, which are asked in this order:
// the next one when one fails, or beside it when it is slow.
func (s *Space) askHolders(ctx context.Context, q readCall, boxes []ident.BoxID) (readReply, error) {
	ctx, end := context.WithCancel(ctx)
	defer end() // of those that are still asked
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
				go func() { // ends with its call, and that with ctx
					r, err := s.askBox(ctx, q, box)
					answers <- answer{r, err}
				}()
				next.Reset(readHedge)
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

// askBox asks one box.
func (s *Space) askBox(ctx context.Context, q readCall, box ident.BoxID) (r readReply, err error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	if s.circle.levelOf(box) < 2 {
		if q.Shown = nil; q.Has != nil {
			return r, fmt.Errorf("%w at %s, for all it can tell", errBehind, box.Short())
		}
	}
	err = s.line.Call(ctx, box, serviceRead, q, &r)
	if err == nil && q.Shown != nil && r.Code != codeNotHere {
		s.marks.told(s.now(), r.Apart)
	}
	switch {
	case err != nil:
	case r.Code == codeNotHere:
		err = fmt.Errorf("no replica at %s", box.Short())
	case r.Code == codeBehind, q.barrier && r.Applied == 0:
		err = fmt.Errorf("%w at %s", errBehind, box.Short())
	}
	return r, err
}

// ownView returns what another box must know to show what readers here have seen.
func (s *Space) ownView(recent bool) (index uint64, own [][]byte) {
	ws := s.out.Visible()
	if recent {
		s.mu.Lock()
		ws = append(slices.Clone(s.recent), ws...)
		s.mu.Unlock()
	}
	size := 0
	for _, w := range ws {
		b, err := catalog.EncodeWrite(w)
		if size += len(b); err != nil || size > maxOwn {
			break
		}
		own = append(own, b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen, own
}

// sawUpTo notes what readers here have seen of the state of another box: the next
// one that answers must have as much.
func (s *Space) sawUpTo(asked, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index > 0 && s.seen == asked { // less than was asked for, where that was seen on a branch
		s.seen = index
	}
	s.seen = max(s.seen, index)
}
