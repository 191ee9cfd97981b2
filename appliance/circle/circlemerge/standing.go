package circlemerge

import (
	"slices"
	"time"

	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Stage is how far a circle has come on its way into another. The texts are sent to programs and never change.
type Stage string

// The stages.
const (
	Single   Stage = ""         // it has not asked, or that is long ago
	Asking   Stage = "asking"   // a keeper of the other circle has to say yes
	Agreeing Stage = "agreeing" // keepers of this one have to
	Moving   Stage = "moving"   // the records are handed over, and the boxes follow
	Off      Stage = "off"      // it was called off lately
	Married  Stage = "married"  // this box came into its circle lately
)

// lately is for how long the end of an engagement is told.
const lately = 7 * 24 * time.Hour

// Standing is what a box knows of it.
type Standing struct {
	Stage Stage
	// Engagement is zero while Single or Married.
	Engagement circlestate.Engagement
	Undecided  []roster.Box
	// Words are those that the inviter shows; only the box that talks with it has them.
	Words []pair.Word
	// Away says that the inviter was not in reach at the last try; Stuck, that a keeper may call it off although Moving.
	Away, Stuck bool
	// Hitch says why it is Off.
	Hitch *Hitch
	// Marriage is set while Married.
	Marriage circlestate.Marriage
	// Behind is set at a box that was given up before it could follow.
	Behind *Behind
}

// Behind says that the circle of this box has joined another one, which has given the box up since.
type Behind struct {
	Circle     string
	Box, House string // where a keeper has to let it in
}

// Standing tells how it stands.
func (r *Registry) Standing() (s Standing) {
	_ = r.look(func(v circlestate.View) error { // without a circle it is Single
		for _, m := range v.Marriages() {
			if slices.Contains(m.Boxes, r.self) && r.recent(m.Time) {
				s = Standing{Stage: Married, Marriage: m}
			}
		}
		switch e, _ := v.Engagement(); {
		case e.Holds():
			s = Standing{Stage: stageOf(e), Engagement: e, Undecided: e.Undecided(v.Roster()), Stuck: r.stuck(e)}
		case r.recent(e.Off) && e.Off > s.Marriage.Time:
			s = Standing{Stage: Off, Engagement: e, Hitch: &Hitch{Why: e.Why}}
		}
		return nil
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.talk; t.about == matchOf(s.Engagement) {
		s.Words, s.Away = t.words, t.away
		if s.Stage == Off && t.hitch != nil && t.hitch.Why == s.Hitch.Why {
			s.Hitch = t.hitch // it names boxes
		}
	}
	s.Behind = r.behind
	return s
}

func (r *Registry) recent(ms int64) bool {
	return ms != 0 && r.cfg.Node.Date().Sub(time.UnixMilli(ms)) < lately
}

func stageOf(e circlestate.Engagement) Stage {
	switch {
	case e.Closed != 0:
		return Moving
	case e.Accepted:
		return Agreeing
	}
	return Asking
}
