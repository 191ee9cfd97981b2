package lease

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxObservationGap is the longest pause between two requests of a standby. After a longer one,
	// the box cannot tell whether it had a majority all the time, and starts counting again.
	maxObservationGap = 10 * time.Second
	// handOverPeriod is how long a runner leaves a lease that it has released to the other runners.
	handOverPeriod = 10 * time.Second

	minRandomLen, maxRandomLen = 16, 64 // of a run ID and of a secret
)

// mergeTakeoverDelay is how long a runner waits for a merge that is replacing the objects of its
// service. It ends the wait if the merging box is lost.
const mergeTakeoverDelay = time.Hour

var errInvalidRequest = errors.New("invalid lease request")

// Agent acts on the lease for one connected runner. Calls of Handle must not overlap. The other
// methods are safe for concurrent use.
type Agent struct {
	Bucket   Bucket
	Box      ident.BoxID     // the local box
	RunnerID string          // the ID of the runner's token
	Owner    ident.AccountID // the owner of that token
	// Runners returns the runners of the service at all boxes that answer in time. If it is nil,
	// a runner whose program keeps failing always releases the lease.
	Runners func(context.Context) []RunnerStatus
	// Heartbeats may be nil. Every renewal is then a write.
	Heartbeats Heartbeats

	seen          observation
	yieldUntil    time.Time
	lastWrite     time.Time
	lastHeartbeat atomic.Pointer[time.Time]

	mu             sync.Mutex // guards the fields below
	lastRequest    Request
	heldUntil      time.Time
	shouldHandOver bool
}

// observation records for how long a standby has seen one version of the lease.
type observation struct {
	version     catalog.WriteID
	first, last time.Time
}

// ETag returns the ETag that the lease has during a run. It includes the token's ID, so that a
// runner cannot continue the run of another one.
func (a *Agent) ETag(runID string) string { return a.RunnerID + "." + runID }

// Handle executes a request. After an error the outcome is unknown, and the runner may repeat it.
func (a *Agent) Handle(ctx context.Context, req Request) (Reply, error) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	held, err := a.execute(ctx, req)
	hasNoStandby := held && req.Failure != "" && a.Runners != nil &&
		!slices.ContainsFunc(a.Runners(ctx), func(r RunnerStatus) bool { return r.State == StateStandby })
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastRequest = req
	switch {
	case err != nil:
		return Reply{}, err
	case held:
		a.heldUntil = start.Add(Duration)
	default:
		a.heldUntil, a.shouldHandOver = time.Time{}, false
	}
	return Reply{IsHeld: held, ShouldHandOver: a.shouldHandOver, HasNoStandby: hasNoStandby}, nil
}

func (a *Agent) execute(ctx context.Context, req Request) (held bool, err error) {
	if min(len(req.RunID), len(req.Secret)) < minRandomLen || max(len(req.RunID), len(req.Secret)) > maxRandomLen {
		return false, errInvalidRequest
	}
	switch etag := a.ETag(req.RunID); req.Op {
	case OpAcquire:
		return a.acquire(ctx, etag)
	case OpRenew:
		return a.renew(ctx, etag)
	case OpRelease:
		_, err := a.writeIf(ctx, catalog.ObjectCondition{ETag: etag}, raftnode.ObjectWrite{Delete: []string{catalog.LeaseName}})
		a.yieldUntil = time.Now().Add(handOverPeriod)
		return false, err
	case OpReportFailure:
		return false, nil
	}
	return false, errInvalidRequest
}

// acquire takes the lease if it is free or has expired. The read may be stale, because the write
// succeeds only if the lease is still as it was read.
func (a *Agent) acquire(ctx context.Context, etag string) (bool, error) {
	current, err := a.Bucket.GetObject(ctx, catalog.LeaseName, raftnode.LocalRead)
	if a.Bucket.Partitioned() {
		err = raftnode.ErrPartitioned
	}
	switch isFree := errors.Is(err, catalog.ErrNotFound); {
	case isFree && time.Now().Before(a.yieldUntil):
		return false, nil
	case isFree:
		return a.putIf(ctx, catalog.ObjectCondition{Absent: true}, etag)
	case err != nil:
		a.seen = observation{} // without a majority, the holder could not have renewed the lease
		return false, err
	case current.ETag == etag: // an earlier request succeeded, but its reply was lost
		return a.renew(ctx, etag)
	}
	a.yieldUntil = time.Time{}
	if a.needsSubscription(current) {
		return false, a.subscribe(ctx, current)
	}
	age := a.seen.record(current.Version, time.Now())
	if last := a.lastHeartbeat.Load(); last != nil {
		age = min(age, time.Since(*last))
	}
	if age < TakeoverDelay || current.IsMergeLease() && age < mergeTakeoverDelay {
		return false, nil
	}
	return a.putIf(ctx, catalog.ObjectCondition{Version: current.Version}, etag)
}

// record notes that the lease has the given version, and returns for how long that has been seen.
func (o *observation) record(version catalog.WriteID, now time.Time) time.Duration {
	if version != o.version || now.Sub(o.last) > maxObservationGap {
		o.version, o.first = version, now
	}
	o.last = now
	return now.Sub(o.first)
}

func (a *Agent) putIf(ctx context.Context, c catalog.ObjectCondition, etag string, standbys ...string) (bool, error) {
	object := catalog.Object{Name: catalog.LeaseName, ETag: etag, Metadata: map[string][]byte{boxMetadataKey: []byte(a.Box)}}
	if a.usesHeartbeats() {
		object.Metadata[standbysMetadataKey] = []byte(" " + strings.Join(standbys, " ")) // never empty
	}
	held, err := a.writeIf(ctx, c, raftnode.ObjectWrite{Put: &object})
	if a.lastWrite = (time.Time{}); held { // after a failure, the next renewal must write too
		a.lastWrite = time.Now()
	}
	return held, err
}

// writeIf commits w if the lease meets the condition, and reports whether it did.
func (a *Agent) writeIf(ctx context.Context, c catalog.ObjectCondition, w raftnode.ObjectWrite) (bool, error) {
	c.Name = catalog.LeaseName
	w.Conditions = []catalog.ObjectCondition{c}
	_, err := a.Bucket.WriteObjects(ctx, a.Owner, w)
	if _, failed := errors.AsType[*raftnode.ConditionError](err); failed {
		return false, nil
	}
	return err == nil, err
}

// MayServe reports whether visitors may reach the runner's program. That ends as soon as the box is
// cut off from a majority that could start another run, because their changes would be lost.
func (a *Agent) MayServe() bool {
	return a.isHeld() && (!a.Bucket.Partitioned() || a.Bucket.Indispensable())
}

func (a *Agent) isHeld() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Now().Before(a.heldUntil)
}

// RequestHandOver makes the next renewal ask the runner to stop. It has no effect on a standby.
func (a *Agent) RequestHandOver() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shouldHandOver = time.Now().Before(a.heldUntil)
}

// Status returns what the runner is doing.
func (a *Agent) Status() RunnerStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	s := RunnerStatus{RunnerID: a.RunnerID, Box: a.Box, State: StateStandby}
	if a.lastRequest.LastRan > 0 {
		s.LastRan = time.Unix(min(a.lastRequest.LastRan, now.Unix()), 0)
	}
	switch {
	case a.lastRequest.Op == OpReportFailure || a.lastRequest.Failure != "":
		s.State, s.Failure = StateFailed, a.lastRequest.Failure
	case now.Before(a.heldUntil):
		s.State, s.LastRan, s.IsListening = StateRunning, now, a.lastRequest.IsListening
	}
	return s
}
