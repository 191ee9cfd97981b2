package firstboot

import (
	"context"
	"time"

	"redhen/provision/seed"
)

// keepCard leaves the settings on the card, for whoever corrects a wrong letter there, until
// the box is in a circle or has run for a month. Then it wipes their secrets.
func (s *Start) keepCard(ctx context.Context) {
	if s.cfg.Card == nil {
		return
	}
	before := s.cfg.Circle.Claimed() // then a file that is not understood is a new one
	day := time.NewTicker(24 * time.Hour)
	defer day.Stop()
	for {
		news := s.cfg.News()
		if s.cfg.Circle.Claimed() {
			s.onCard(func() []seed.Problem { return seed.Wipe(s.cfg.Card, s.cfg.Data, !before) })
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-news:
		case <-day.C:
			s.onCard(func() []seed.Problem { return seed.Age(s.cfg.Card, s.cfg.Data) })
		}
	}
}

// onCard does something with the card and what is kept of it, and notes what goes wrong.
func (s *Start) onCard(do func() []seed.Problem) {
	s.mu.Lock()
	problems := do()
	s.mu.Unlock()
	for _, p := range problems {
		s.cfg.Logger.Warn("card", "problem", p.String())
		s.note(Problem{Found: p})
	}
}
