package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/backlog"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/replica/outbox"
)

// serviceBacklog is the RPC service through which two boxes exchange their [backlog.Table]. Boxes
// at format level 3 and below may not offer it.
const serviceBacklog = "redhen/backlog/1"

const (
	backlogReportInterval = time.Second
	backlogSaveInterval   = 15 * time.Second // for changed figures; a new or ended backlog is saved at once
	maxBacklogFileSize    = 8 << 20
	// The rate of sending is measured over at least minRatePeriod, and about twice ratePeriod at most.
	minRatePeriod, ratePeriod = 10 * time.Second, 30 * time.Second
)

// backlogReporter keeps the [backlog.Table] of this box current, saves it, and exchanges it with
// the other boxes.
type backlogReporter struct {
	core   *nodeCore
	spaces *spaceRegistry

	sentGenerations sync.Map // ident.BoxID → the generation of the table that the box has
	olderBoxes      sync.Map // ident.BoxID → true if the box does not offer serviceBacklog

	mu      sync.Mutex // guards rates
	rates   map[ident.ShardID]rateMeter
	saveMu  sync.Mutex // guards the fields below
	saved   []backlog.Report
	savedAt time.Time
}

type rateSample struct {
	at        time.Time
	sentBytes int64
}

// rateMeter measures the rate of sending. The count rises by whole chunks, so the measured period
// starts and ends with a sample in which it has risen.
type rateMeter struct{ start, nextStart, end rateSample }

// update adds a sample, and returns the bytes per second, or zero if they are unknown.
func (m *rateMeter) update(s rateSample) int64 {
	switch {
	case s.at.Sub(m.end.at) > 2*ratePeriod:
		*m = rateMeter{end: s}
	case s.sentBytes == m.end.sentBytes:
	case m.start.at.IsZero():
		*m = rateMeter{s, s, s}
	case s.at.Sub(m.nextStart.at) >= ratePeriod:
		*m = rateMeter{m.nextStart, s, s}
	default:
		m.end = s
	}
	if period := m.end.at.Sub(m.start.at); !m.start.at.IsZero() && period >= minRatePeriod {
		return int64(float64(m.end.sentBytes-m.start.sentBytes) / period.Seconds())
	}
	return 0
}

func (r *backlogReporter) path() string { return r.core.replicaDir.Path(statedir.BacklogsFile) }

// load reads the saved table. If the file is corrupt, the other boxes supply the reports again.
func (r *backlogReporter) load() {
	var reports []backlog.Report
	// mutant: forget the backlogs of other boxes at a restart
	if b, err := atomicfile.ReadWithBackup(r.path(), maxBacklogFileSize); err == nil && wire.Unmarshal(b, &reports) == nil {
		r.core.backlogs.Merge(reports)
	}
	r.saved = r.othersBacklogs()
}

func (r *backlogReporter) othersBacklogs() []backlog.Report {
	return slices.DeleteFunc(r.core.backlogs.Open(), func(b backlog.Report) bool { return b.Box == r.core.cfg.Box })
}

// save writes the table if the backlogs of other boxes have changed. It postpones a change of mere
// figures until the last save is minAge old, and then returns false.
func (r *backlogReporter) save(minAge time.Duration) (isSaved bool, _ error) {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	current := r.othersBacklogs()
	if len(current)+len(r.saved) == 0 || reflect.DeepEqual(current, r.saved) {
		return true, nil
	}
	if time.Since(r.savedAt) < minAge && slices.EqualFunc(current, r.saved, func(a, b backlog.Report) bool { return a.Box == b.Box && len(a.Entries) == len(b.Entries) }) {
		return false, nil
	}
	all, _ := r.core.backlogs.All()
	if err := atomicfile.WriteWithBackup(r.path(), wire.MustMarshal(all)); err != nil {
		return false, fmt.Errorf("save backlogs: %w", err)
	}
	r.saved, r.savedAt = current, time.Now()
	return true, nil
}

// run reports and saves changes until ctx ends. An idle box sends and writes nothing.
func (r *backlogReporter) run(ctx context.Context) {
	for ctx.Err() == nil {
		activity := r.core.activitySignal.nextActivity()
		isEmpty, isSent := r.refresh(), r.exchangeWithAll(ctx)
		isSaved, err := r.save(backlogSaveInterval)
		if err != nil {
			r.core.log.Debug("cannot save backlogs", "err", err)
		}
		if r.wait(ctx, backlogReportInterval, nil) && isEmpty && isSent && isSaved {
			r.wait(ctx, maxIdlePollInterval, activity)
		}
	}
	_, _ = r.save(0) // the next start gets newer reports from the other boxes
}

// wait reports whether d has passed. It returns early when a backlog of this box has ended, because
// the other boxes would report a loss if this box failed before telling them.
func (r *backlogReporter) wait(ctx context.Context, d time.Duration, activity <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-activity:
	case <-r.core.backlogEnded:
	}
	return false
}

// refresh records the backlog of this box in the table, and reports whether it is empty.
func (r *backlogReporter) refresh() (isEmpty bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var entries []backlog.Entry
	spaces, rates, now := r.spaces.all(), map[ident.ShardID]rateMeter{}, time.Now()
	maps.DeleteFunc(spaces, func(_ ident.ShardID, s *Space) bool { return !s.outbox.HasWrites() })
	for _, id := range slices.Sorted(maps.Keys(spaces)) {
		e, sentBytes := spaces[id].backlogEntry()
		if e.WriteCount == 0 {
			continue
		}
		meter := r.rates[id]
		if e.IsParked || spaces[id].isReplicaPartitioned() { // time without sending does not count
			meter = rateMeter{}
		}
		e.BytesPerSecond = meter.update(rateSample{now, sentBytes})
		entries, rates[id] = append(entries, e), meter
	}
	r.rates = rates
	r.core.backlogs.Set(r.core.cfg.Box, r.core.now().UnixMilli(), entries)
	return len(entries) == 0
}

// backlogEntry returns the backlog of this box without its rate, and the bytes sent since startup.
func (s *Space) backlogEntry() (e backlog.Entry, sentBytes int64) {
	b := s.outbox.Backlog()
	e = backlog.Entry{Space: s.id, WriteCount: b.WriteCount, Bytes: b.Bytes, UnsentBytes: b.UnsentBytes, OldestTime: b.OldestTime}
	e.IsParked, e.FullBoxes = s.parked.blockage()
	e.IsHeldBack = e.IsParked && s.isHeldBackFromMajority()
	if e.WriteCount > 0 && s.core.circleReader.CircleFormatLevel() >= backlog.AuthorsMinFormatLevel {
		e.HasAuthors, e.Authors = true, s.backlogAuthors()
	}
	return e, b.TotalSentBytes
}

// backlogAuthors returns the value for [backlog.Entry.Authors].
func (s *Space) backlogAuthors() (list []backlog.Author) {
	var space circlestate.Space
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) { // on error, the owner is listed too
		space, _ = v.Space(s.id)
	})
	byAuthor := s.outbox.BacklogByAuthor()
	for _, account := range slices.Sorted(maps.Keys(byAuthor)) {
		b := byAuthor[account]
		if account == "" || account == space.OwnerID || b.WriteCount == 0 {
			continue
		}
		list = append(list, backlog.Author{
			Account:     account,
			WriteCount:  b.WriteCount,
			Bytes:       b.Bytes,
			UnsentBytes: b.UnsentBytes,
			OldestTime:  b.OldestTime,
		})
	}
	return list
}

// exchangeWithAll exchanges the table with the online boxes that lack its latest changes, and
// reports whether all of them answered.
func (r *backlogReporter) exchangeWithAll(ctx context.Context) bool {
	reports, generation := r.core.backlogs.All()
	isBehind := func(box ident.BoxID) bool {
		sent, _ := r.sentGenerations.Load(box)
		return sent != generation && r.core.peerTracker.MayBeOnline(box)
	}
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, box := range r.core.peerTracker.OtherMembers() {
		if !isBehind(box) || !r.core.peerTracker.IsOnline(box) {
			continue
		}
		all.Go(func() {
			var theirs []backlog.Report
			err := r.core.rpc.Call(ctx, box, serviceBacklog, reports, &theirs)
			if isOlder := errors.Is(err, transport.ErrServiceNotOffered); err == nil || isOlder {
				r.core.backlogs.Merge(theirs)
				r.sentGenerations.Store(box, generation)
				r.olderBoxes.Store(box, isOlder)
			}
		})
	}
	all.Wait()
	return !slices.ContainsFunc(r.core.peerTracker.OtherMembers(), isBehind)
}

func (r *backlogReporter) serveExchange(_ context.Context, from ident.BoxID, theirs []backlog.Report) ([]backlog.Report, error) {
	if !r.core.peerTracker.IsMember(from) {
		return nil, fmt.Errorf("box %s is not a member", from.Short())
	}
	r.olderBoxes.Delete(from)
	r.core.backlogs.Merge(theirs)
	reports, _ := r.core.backlogs.All()
	return reports, nil
}

// observe updates the table from the status of another box. For an older release, that status is
// the only source. For any box, it shows that a backlog has ended.
func (r *backlogReporter) observe(st Status) {
	known := r.core.backlogs.Get(st.Box)
	var entries []backlog.Entry
	for _, sh := range st.Shards {
		if sh.JournaledWriteCount == 0 {
			continue
		}
		e := backlog.Entry{Space: sh.Shard, WriteCount: sh.JournaledWriteCount, OldestTime: st.Time}
		if i := slices.IndexFunc(known.Entries, func(o backlog.Entry) bool { return o.Space == sh.Shard }); i >= 0 {
			e.OldestTime = cmp.Or(known.Entries[i].OldestTime, st.Time)
		}
		entries = append(entries, e)
	}
	isOlder, _ := r.olderBoxes.Load(st.Box)
	if len(entries)+len(known.Entries) > 0 && (isOlder == true || len(entries) == 0 && st.Time > known.Version) {
		r.core.backlogs.Set(st.Box, st.Time, entries)
	}
}

// dismiss calls dismissAt for each offline or removed box that has a backlog, and saves the table.
func (r *backlogReporter) dismiss(dismissAt func(ident.BoxID)) error {
	for _, b := range r.othersBacklogs() {
		if !r.core.peerTracker.IsMember(b.Box) || !r.core.peerTracker.IsOnline(b.Box) {
			dismissAt(b.Box)
		}
	}
	_, err := r.save(0)
	return err
}

// recordDelivery is called when the journaled write p has been resolved.
func (s *Space) recordDelivery(p *outbox.PendingWrite) {
	if p.Op.Content != nil && !p.IsForDeletedFile.Load() {
		p.AddSentBytes(p.Op.Content.Size)
	}
	if s.outbox.Backlog().WriteCount == 0 {
		sleep.Wake(s.core.backlogEnded)
	}
}
