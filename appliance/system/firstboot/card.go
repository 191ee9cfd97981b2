package firstboot

import (
	"context"
	"time"

	"redhen/provision/seed"
)

// wipeCardWhenDone leaves the settings on the card, for whoever corrects a wrong letter there, until
// the box is in a circle or has run for a month. Then it wipes their secrets.
func (s *Setup) wipeCardWhenDone(ctx context.Context) {
	if s.cfg.Card == nil {
		return
	}
	claimedAtStart := s.cfg.Circle.IsClaimed() // then a file that is not understood is a new one
	day := time.NewTicker(24 * time.Hour)
	defer day.Stop()
	for {
		changed := s.cfg.CircleChanged()
		if s.cfg.Circle.IsClaimed() {
			s.runCardOperation(func() []seed.Problem { return seed.WipeSecrets(s.cfg.Card, s.cfg.SeedStore, !claimedAtStart) })
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-day.C:
			s.runCardOperation(func() []seed.Problem { return seed.RecordUptimeDay(s.cfg.Card, s.cfg.SeedStore) })
		}
	}
}

// runCardOperation does something with the card and what is kept of it, and notes what goes wrong.
func (s *Setup) runCardOperation(op func() []seed.Problem) {
	s.mu.Lock()
	problems := op()
	s.mu.Unlock()
	for _, p := range problems {
		s.cfg.Logger.Warn("card", "problem", p.String())
		s.addProblem(Problem{SeedProblem: p})
	}
}
