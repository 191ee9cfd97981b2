package vault

import (
	"context"
	"slices"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Spread waits until every box of the circle can open what is sealed, or ctx ends. The first
// secret is known to one box alone for a second or two, and would burn with it.
func (v *Vault) Spread(ctx context.Context) {
	for {
		news := v.News()
		s, err := v.read()
		lacks := false
		if err == nil {
			err = v.cfg.Node.Directory(func(view circlestate.View) error {
				r := view.Roster()
				lacks = slices.ContainsFunc(r.Members(), func(b roster.Box) bool { return mayOpen(r, b.ID) && s.ring.Wraps[b.ID] == nil })
				return nil
			})
		}
		if err != nil || !lacks {
			return
		}
		select {
		case <-news:
		case <-ctx.Done():
			return
		}
	}
}
