package status

import (
	"context"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// idleStatusMaxAge is for how long those who look by themselves, again and again, do not ask other boxes while nothing happens.
const idleStatusMaxAge = 5 * time.Minute

// statusCache is what the boxes said when they were asked last, this one first.
type statusCache struct {
	queriedAt time.Time
	boxes     []raftnode.Status
}

// CachedReport is Report for what looks all day, such as a light. While all is at rest, what only another box knows may be minutes old.
func (m *Monitor) CachedReport(ctx context.Context) (Report, error) {
	f, err := m.collectFacts(ctx, idleStatusMaxAge)
	if err != nil {
		return Report{}, err
	}
	f.Translator = i18n.FromContext(ctx)
	return BuildReport(f), nil
}

// boxStatuses returns what the boxes know of themselves. The others are not asked where they were at rest less than so long ago,
// and this box has seen nothing happen since.
func (m *Monitor) boxStatuses(ctx context.Context, maxAge time.Duration) (list []raftnode.Status, queried bool, err error) {
	now := m.cfg.Now()
	if last := m.cachedStatuses.Load(); last != nil && m.cfg.LocalStatus != nil && now.Sub(last.queriedAt).Abs() < maxAge && allIdle(last.boxes) {
		local, err := m.cfg.LocalStatus(ctx)
		if err == nil && reflect.DeepEqual(withoutVolatileFields(local), withoutVolatileFields(last.boxes[0])) {
			return last.withLocalStatus(local), false, nil
		}
	}
	if list, err = m.cfg.Node.CircleStatus(ctx); err == nil {
		m.cachedStatuses.Store(&statusCache{now, list})
	}
	return list, true, err
}

// withLocalStatus returns the answers with a later one of this box. The clocks of the others have gone on as far as its own.
func (a *statusCache) withLocalStatus(local raftnode.Status) []raftnode.Status {
	list := []raftnode.Status{local}
	for _, st := range a.boxes[1:] {
		st.Time += local.Time - a.boxes[0].Time
		list = append(list, st)
	}
	return list
}

// allIdle reports whether all boxes in reach have answered, and none has anything to do.
func allIdle(boxes []raftnode.Status) bool {
	if len(boxes) == 0 {
		return false
	}
	reachable := slices.DeleteFunc(slices.Clone(boxes[0].Boxes), func(b raftnode.BoxStatus) bool { return !b.Online })
	return len(boxes) == 1+len(reachable) && !slices.ContainsFunc(boxes, func(st raftnode.Status) bool {
		return slices.ContainsFunc(st.Shards, isShardBusy)
	})
}

func isShardBusy(sh raftnode.ShardStatus) bool {
	return sh.MissingChunks || sh.PendingWrites > 0 || sh.Leader == "" || sh.FailureReason != "" || sh.HousekeepingError != "" || sh.Rollback.StillBehind || sh.Rollback.HasUnmergedBranch ||
		sh.IsLeader && slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Online && !m.IsComplete() })
}

// withoutVolatileFields leaves out of a status what changes by itself.
func withoutVolatileFields(st raftnode.Status) raftnode.Status {
	out := raftnode.Status{Boxes: slices.Clone(st.Boxes), Shards: slices.Clone(st.Shards)}
	for i := range out.Boxes {
		out.Boxes[i].LastSeen, out.Boxes[i].RTT = 0, 0
	}
	for i := range out.Shards {
		out.Shards[i].Asleep = false
	}
	return out
}
