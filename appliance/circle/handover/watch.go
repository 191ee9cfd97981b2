package handover

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// tellFor is how long a person's page waits for the circle to hear that they live.
	tellFor   = 3 * time.Second
	tellAgain = 10 * time.Second
	// maxStep is how often days are counted and kept: so much is lost when the power goes.
	maxStep = 10 * time.Minute
)

// Alive is told that a person has shown themselves. It ends all that takes them for dead: at once,
// or as soon as this box is with the others again, also after a restart.
func (t *Torch) Alive(id ident.AccountID) {
	apart, matters := t.cfg.Node.Apart(), false
	_ = t.look(func(v circlestate.View) error { // without a circle nobody inherits
		_, keeps := v.Roster().KeeperKey(id)
		matters = keeps && v.Level() >= Level && (apart || len(v.Claims(id)) > 0)
		return nil
	})
	if !matters || !t.notes.noteAlive(id) {
		return
	}
	t.tellAlive(context.Background())
	select {
	case t.nudge <- struct{}{}:
	default:
	}
}

// tellAlive tells the circle the signs of life that were noted, and reports whether none is left.
func (t *Torch) tellAlive(ctx context.Context) (told bool) {
	ctx, end := context.WithTimeout(ctx, tellFor)
	defer end()
	for _, id := range t.notes.alive() {
		if t.cfg.Node.Apart() {
			return false
		}
		out, err := t.cfg.Node.Command(ctx, circlestate.Alive(id))
		if err != nil || out.Code == circlestate.Stranger {
			return false
		}
		t.notes.told(id)
	}
	return true
}

// Run tells signs of life, completes inheritances and follows a change of this box's keeper,
// until ctx ends; it returns nil.
func (t *Torch) Run(ctx context.Context) error {
	step := min(maxStep, t.cfg.Wait/10)
	var was roster.Box
	for last := time.Now(); ; {
		news, again := t.cfg.Node.News(), (<-chan time.Time)(nil)
		was = t.followKeeper(was)
		told := t.tellAlive(ctx)
		passed := min(time.Since(last), 2*step) // however long the machine slept
		if last = time.Now(); !told || t.cfg.Node.Apart() {
			passed = 0 // elsewhere, the keeper may be logging in
		}
		if t.count(ctx, passed, step) {
			again = time.After(step)
		}
		if !told {
			again = time.After(min(step, tellAgain))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-t.nudge:
		case <-again:
		}
	}
}

// count adds to the running time of the inheritances that wait for their day, completes those
// that have waited for long enough, and reports whether there are any.
func (t *Torch) count(ctx context.Context, passed, step time.Duration) bool {
	var waiting []circlestate.Petition
	err := t.look(func(v circlestate.View) error {
		for _, p := range v.Petitions() {
			if p.Due == 0 || !v.Counts(t.cfg.Key.BoxID(), p) {
				continue
			}
			if _, needs, err := v.Roster().Gather(p.Change); err == nil && needs == 0 {
				waiting = append(waiting, p)
			}
		}
		return nil
	})
	if err != nil {
		return false
	}
	now := t.cfg.Date().UnixMilli()
	for i, ran := range t.notes.count(waiting, passed, step) {
		if p := waiting[i]; passed > 0 && ran >= t.cfg.Wait && now >= p.Due {
			cmd := circlestate.Command{Time: now, Petition: &circlestate.SignPetition{Change: p.Change, Waited: p.Due}}
			if _, err := t.cfg.Node.Command(ctx, cmd); err != nil && ctx.Err() == nil {
				t.cfg.Logger.Warn("complete an inheritance", "err", err) // it is tried again
			}
		}
	}
	return len(waiting) > 0
}

// followKeeper takes back the invites for boxes when this one is no longer kept as it was, and
// returns how it is kept now. A gift would join in the new keeper's name, and ask nobody.
func (t *Torch) followKeeper(was roster.Box) roster.Box {
	me, ok := t.cfg.Circle.Roster().Box(t.cfg.Key.BoxID())
	if !ok {
		return was
	}
	if was.ID == "" || me.Keeper == was.Keeper || me.Handed <= was.Handed {
		return me
	}
	desk := t.cfg.Circle.Desk()
	for _, issued := range desk.Tickets() {
		if issued.State != pair.Open {
			continue
		}
		if err := desk.Revoke(issued.ID); err != nil {
			t.cfg.Logger.Warn("take back an invite of the last keeper", "err", err)
			return was // once more, at the next news
		}
	}
	return me
}
