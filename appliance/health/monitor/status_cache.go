package monitor

import (
	"context"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// idleStatusMaxAge is how long background pollers may reuse the statuses of other boxes while the
// circle is idle.
const idleStatusMaxAge = 5 * time.Minute

// statusCache holds the statuses that the boxes returned when they were last queried. The status of
// this box comes first.
type statusCache struct {
	queriedAt   time.Time
	boxStatuses []raftnode.Status
}

// CachedReport is like [Monitor.Report], but is meant for callers that poll all day, such as a
// status light. While the circle is idle, facts that only another box knows may be several minutes
// old.
func (m *Monitor) CachedReport(ctx context.Context) (status.Report, error) {
	f, err := m.collectFacts(ctx, idleStatusMaxAge)
	if err != nil {
		return status.Report{}, err
	}
	f.Translator = i18n.FromContext(ctx)
	return rules.BuildReport(f), nil
}

// boxStatuses returns the status of each box that answers, and reports whether the other boxes were
// queried. It uses the cache if that is younger than maxAge, all boxes were idle at the time, and
// this box has seen no activity since.
func (m *Monitor) boxStatuses(ctx context.Context, maxAge time.Duration) (list []raftnode.Status, queried bool, err error) {
	now := m.cfg.Now()
	if last := m.cachedStatuses.Load(); last != nil && now.Sub(last.queriedAt).Abs() < maxAge && allIdle(last.boxStatuses) {
		if local, unchanged := m.compareLocalStatus(ctx, last.boxStatuses[0]); unchanged {
			return last.withLocalStatus(local), false, nil
		}
	}
	if list, err = m.cfg.RaftNode.CircleStatus(ctx); err == nil {
		m.cachedStatuses.Store(&statusCache{now, list})
	}
	return list, true, err
}

// compareLocalStatus returns the status of this box, and reports whether the box is known to have
// seen no activity since it had the status before.
func (m *Monitor) compareLocalStatus(ctx context.Context, before raftnode.Status) (current raftnode.Status, unchanged bool) {
	if m.cfg.LocalStatus == nil {
		return current, false
	}
	current, err := m.cfg.LocalStatus(ctx)
	return current, err == nil && reflect.DeepEqual(withoutVolatileFields(current), withoutVolatileFields(before))
}

// withLocalStatus returns the cached statuses of all boxes, with that of this box replaced by the
// newer status local. It advances the timestamps of the other statuses by as much as the local
// clock has advanced, so that their age is not mistaken for clock skew.
func (c *statusCache) withLocalStatus(local raftnode.Status) []raftnode.Status {
	list := []raftnode.Status{local}
	for _, st := range c.boxStatuses[1:] {
		st.Time += local.Time - c.boxStatuses[0].Time
		list = append(list, st)
	}
	return list
}

// allIdle reports whether all reachable boxes have answered and none has work to do.
func allIdle(boxes []raftnode.Status) bool {
	if len(boxes) == 0 {
		return false
	}
	reachable := slices.DeleteFunc(slices.Clone(boxes[0].OtherBoxes), func(b raftnode.BoxStatus) bool { return !b.Online })
	return len(boxes) == 1+len(reachable) && !slices.ContainsFunc(boxes, func(st raftnode.Status) bool {
		return slices.ContainsFunc(st.Shards, isShardBusy)
	})
}

// isShardBusy reports whether a shard has pending work, no leader or an error.
func isShardBusy(sh raftnode.ShardStatus) bool {
	return sh.HasMissingChunks || sh.PendingWriteCount > 0 || sh.LeaderBox == "" || sh.FailureReason != "" || sh.HousekeepingError != "" || sh.DiskRollback.StillBehind || sh.DiskRollback.HasUnmergedBranch ||
		sh.IsLeader && slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Online && !m.IsComplete() })
}

// withoutVolatileFields returns st without the fields that change even while the box is idle.
func withoutVolatileFields(st raftnode.Status) raftnode.Status {
	out := raftnode.Status{OtherBoxes: slices.Clone(st.OtherBoxes), Shards: slices.Clone(st.Shards), Backlogs: st.Backlogs}
	for i := range out.OtherBoxes {
		out.OtherBoxes[i].LastSeen, out.OtherBoxes[i].RTTMicros = 0, 0
	}
	for i := range out.Shards {
		out.Shards[i].IsRaftGroupAsleep = false
	}
	return out
}
