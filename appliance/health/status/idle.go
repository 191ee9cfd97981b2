package status

import (
	"slices"

	"redhen/provision/p2p"
)

// maxIdleSkips is how many looks in a row the recorder leaves out while nothing happens: it then looks once a minute.
const maxIdleSkips = 3

// idlePeriod is a time in which nothing stirs at the node and all friends stay connected. The zero value is over.
type idlePeriod struct {
	activity  <-chan struct{}
	links     []p2p.Link
	skipsLeft int // that are left
}

func startIdlePeriod(cfg Config) idlePeriod {
	if cfg.Activity == nil || cfg.Links == nil {
		return idlePeriod{}
	}
	return idlePeriod{cfg.Activity(), cfg.Links(), maxIdleSkips}
}

// trySkipPoll reports whether one more look may be left out.
func (l *idlePeriod) trySkipPoll(cfg Config) bool {
	select {
	case <-l.activity:
		return false
	default:
	}
	l.skipsLeft--
	return l.skipsLeft >= 0 && slices.EqualFunc(l.links, cfg.Links(), func(before, after p2p.Link) bool {
		return after.State != p2p.LinkDown && after.UnansweredFor == 0 && after.Box == before.Box && after.State == before.State && after.Since.Equal(before.Since)
	})
}
