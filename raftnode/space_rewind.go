package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// serviceRewind is the RPC service through which a box without a replica gets the plan of a rewind,
// or the bursts of changes in a space. Releases before format level 4 do not offer it.
const (
	serviceRewind            = "redhen/rewind/1"
	rewindServiceFormatLevel = 4
)

// rewindQuery is a request to serviceRewind.
type rewindQuery struct {
	Request catalog.RewindRequest `cbor:"1,keyasint"`
	// Read holds the space, and what the answer must include: a log index and pending writes.
	Read        readRequest `cbor:"2,keyasint"`
	WantsSteps  bool        `cbor:"3,keyasint,omitempty"`
	WantsBursts bool        `cbor:"4,keyasint,omitempty"` // instead of a plan
	// HasLevel5 says that the requester supports format level 5. Without it, neither the query nor
	// the reply has a field that level 5 introduced.
	HasLevel5    bool `cbor:"5,keyasint,omitempty"`
	WantsRewound bool `cbor:"6,keyasint,omitempty"` // instead of a plan; requires HasLevel5
}

// minFormatLevel returns the format level that a box must support to answer the query.
func (q rewindQuery) minFormatLevel() uint64 {
	if q.WantsRewound || q.Request.Device != "" || q.Request.Sharing != nil {
		return catalog.DeviceMinFormatLevel
	}
	return rewindServiceFormatLevel
}

// rewindRow is an element of the reply to a [rewindQuery]. The first row has Head, and the others
// have Step or Rewound.
type rewindRow struct {
	Head    *rewindReply         `cbor:"1,keyasint,omitempty"`
	Step    *catalog.RewindStep  `cbor:"2,keyasint,omitempty"`
	Rewound *catalog.RewoundFile `cbor:"3,keyasint,omitempty"`
}

type rewindReply struct {
	Plan      catalog.RewindPlan    `cbor:"1,keyasint"`
	Bursts    []catalog.Burst       `cbor:"2,keyasint,omitempty"`
	ErrorCode string                `cbor:"3,keyasint,omitempty"` // see replyCodeErrors
	Rewound   []catalog.RewoundFile `cbor:"-"`
}

// PlanRewind returns the plan of [catalog.View.PlanRewind], without its steps unless withSteps is
// set. It changes nothing. If this box has no replica, another box makes the plan, and the error is
// [ErrOutdatedBox] if none of them can.
func (s *Space) PlanRewind(ctx context.Context, q catalog.RewindRequest, withSteps bool) (catalog.RewindPlan, error) {
	_ = s.CatchUp(ctx, true) // a partitioned box plans with what it has, and each step names its base version
	r, err := s.queryRewind(ctx, rewindQuery{Request: q, WantsSteps: withSteps})
	if !withSteps {
		r.Plan.Steps = nil
	}
	return r.Plan, err
}

// checkRewindDigestLocally drops the digest from a rewind's removal of a directory if this box has
// uncommitted writes and its readers see that digest. The committed directory may never have it,
// because parked writes are canceled or reordered. op.SeenSubtreeWriteCount, which must already be
// set, still protects the writes of other boxes.
func (s *Space) checkRewindDigestLocally(rep *replica, op *catalog.Op) {
	if !op.IsRewind || op.SeenSubtreeWriteCount == 0 || len(s.outbox.VisibleWrites()) == 0 {
		return
	}
	_ = s.withView(rep, func(v catalog.View) error { // if the state is unreadable, the digest stays
		if v.HasDigest(op.Node, op.Precondition.MatchDigest) {
			op.Precondition.MatchDigest = catalog.Digest{}
		}
		return nil
	})
}

// Bursts returns the result of [catalog.View.Bursts]. It asks other boxes like [Space.PlanRewind].
func (s *Space) Bursts(ctx context.Context, q catalog.RewindRequest) ([]catalog.Burst, error) {
	r, err := s.queryRewind(ctx, rewindQuery{Request: q, WantsBursts: true})
	return r.Bursts, err
}

// ReportRewoundFiles tells a user through the event log that somebody else's rewind has removed or
// reverted count of their files, of which names lists some. It does nothing below format level 5,
// because older boxes would not know that the event is private.
func (s *Space) ReportRewoundFiles(user ident.AccountID, names []string, count int) {
	if s.core.circleReader.CircleFormatLevel() >= catalog.DeviceMinFormatLevel {
		s.eventLog.pendingFileEvents.addSome(fileEventKey{circlestate.RewoundByOther, user}, names, count-len(names))
	}
}

// RewoundFiles returns the result of [catalog.View.RewoundFiles]. It asks other boxes like
// [Space.PlanRewind].
func (s *Space) RewoundFiles(ctx context.Context) ([]catalog.RewoundFile, error) {
	r, err := s.queryRewind(ctx, rewindQuery{WantsRewound: true})
	return r.Rewound, err
}

func (s *Space) queryRewind(ctx context.Context, q rewindQuery) (r rewindReply, err error) {
	rep := s.localReplica()
	if rep == nil {
		return s.queryRewindRemotely(ctx, q)
	}
	err = s.withView(rep, func(v catalog.View) (err error) {
		r, err = q.answer(v, rep.catalogClock())
		return err
	})
	return r, err
}

func (q rewindQuery) answer(v catalog.View, now catalog.Clock) (r rewindReply, err error) {
	switch {
	case q.WantsRewound:
		r.Rewound = v.RewoundFiles(now)
	case q.WantsBursts:
		r.Bursts, err = v.Bursts(q.Request, now)
	default:
		r.Plan, err = v.PlanRewind(q.Request, now)
	}
	return r, err
}

func (s *Space) queryRewindRemotely(ctx context.Context, q rewindQuery) (rewindReply, error) {
	if err := s.errIfLost(); err != nil {
		return rewindReply{}, err
	}
	q.Read.Shard = s.id
	q.Read.MinIndex, q.Read.RequesterPendingWrites = s.readRequirements(false)
	holders, failure := s.core.circleReader.otherReplicaHolders(s.id), ErrOutdatedBox
	if len(holders) == 0 {
		return rewindReply{}, ErrSpaceNotFound
	}
	for _, box := range s.core.peerTracker.SortByRTT(holders) {
		level := s.core.circleReader.boxFormatLevel(box)
		if level < q.minFormatLevel() {
			continue
		}
		q.HasLevel5 = level >= catalog.DeviceMinFormatLevel
		rows, err := callListRPC[rewindRow](ctx, s.core.circleReader, box, serviceRewind, q)
		if err != nil || len(rows) == 0 || rows[0].Head == nil {
			failure = fmt.Errorf("plan rewind at %s: %w", box.Short(), errors.Join(ErrPartitioned, err))
			continue
		}
		r := *rows[0].Head
		for _, row := range rows[1:] {
			if row.Step != nil {
				r.Plan.Steps = append(r.Plan.Steps, row.Step)
			}
			if row.Rewound != nil {
				r.Rewound = append(r.Rewound, *row.Rewound)
			}
		}
		return r, replyCodeErrors()[r.ErrorCode]
	}
	return rewindReply{}, failure
}

// serveRewind answers another box's query from the local replica.
func (ss *spaceRegistry) serveRewind(ctx context.Context, from ident.BoxID, q rewindQuery) ([]rewindRow, error) {
	rep := ss.core.replicas.get(q.Read.Shard)
	if rep == nil || q.Read.Shard == ident.CircleShard || ss.Space(q.Read.Shard).localReplica() != rep {
		return nil, errNoReplica
	}
	s, r := ss.Space(q.Read.Shard), rewindReply{}
	if q.Read.AllowStale = q.WantsBursts && q.Read.MinIndex == 0; !q.WantsBursts {
		_ = s.CatchUp(ctx, true) // as in PlanRewind
	}
	if _, err := s.waitForRequestedIndex(ctx, rep, q.Read); err != nil {
		return nil, err
	}
	err := s.withPeerReadView(rep, from, q.Read, func(v readView) (err error) {
		r, err = q.answer(v.View, rep.catalogClock())
		return err
	})
	if err != nil {
		if r.ErrorCode = replyCodeOf(err); replyCodeErrors()[r.ErrorCode] == nil {
			return nil, err
		}
	}
	for i := 0; !q.HasLevel5 && i < len(r.Bursts); i++ {
		r.Bursts[i].Device, r.Bursts[i].Author = "", ""
	}
	rows := []rewindRow{{Head: &r}}
	for i := 0; q.WantsSteps && i < len(r.Plan.Steps); i++ {
		rows = append(rows, rewindRow{Step: r.Plan.Steps[i]})
	}
	for i := range r.Rewound {
		rows = append(rows, rewindRow{Rewound: &r.Rewound[i]})
	}
	return rows, nil
}
