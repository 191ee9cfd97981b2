package status

import (
	"slices"

	"redhen/provision/p2p"
)

// maxSkippedIdlePolls is the number of consecutive status polls that [Monitor.Run] skips while the
// circle is idle. With these skips, it polls once a minute.
const maxSkippedIdlePolls = 3

// idlePeriod is a period in which the node has no activity and all other boxes stay connected. The
// zero value is a period that has ended.
type idlePeriod struct {
	activity  <-chan struct{}
	links     []p2p.Link
	skipsLeft int
}

func startIdlePeriod(cfg Config) idlePeriod {
	if cfg.NodeActivity == nil || cfg.PeerLinks == nil {
		return idlePeriod{}
	}
	return idlePeriod{cfg.NodeActivity(), cfg.PeerLinks(), maxSkippedIdlePolls}
}

// trySkipPoll reports whether [Monitor.Run] may skip its next status poll, because the Raft node
// has had no activity and the links to the other boxes are unchanged. Each call uses up one of a
// limited number of skips.
func (l *idlePeriod) trySkipPoll(cfg Config) bool {
	select {
	case <-l.activity:
		return false
	default:
	}
	l.skipsLeft--
	return l.skipsLeft >= 0 && slices.EqualFunc(l.links, cfg.PeerLinks(), func(before, after p2p.Link) bool {
		return after.State != p2p.LinkDown && after.UnansweredFor == 0 && after.Box == before.Box && after.State == before.State && after.StateChangedAt.Equal(before.StateChangedAt)
	})
}
