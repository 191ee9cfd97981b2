package status

import (
	"slices"

	"redhen/provision/p2p"
)

// lullSkips is how many looks in a row the recorder leaves out while nothing happens: it then looks once a minute.
const lullSkips = 3

// lull is a time in which nothing stirs at the node and all friends stay connected. The zero value is over.
type lull struct {
	stirred <-chan struct{}
	links   []p2p.Link
	skips   int // that are left
}

func beginLull(cfg Config) lull {
	if cfg.Stirred == nil || cfg.Links == nil {
		return lull{}
	}
	return lull{cfg.Stirred(), cfg.Links(), lullSkips}
}

// lasts reports whether one more look may be left out.
func (l *lull) lasts(cfg Config) bool {
	select {
	case <-l.stirred:
		return false
	default:
	}
	l.skips--
	return l.skips >= 0 && slices.EqualFunc(l.links, cfg.Links(), func(was, is p2p.Link) bool {
		return is.State != p2p.None && is.Ignored == 0 && is.Box == was.Box && is.State == was.State && is.Since.Equal(was.Since)
	})
}
