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
	StageNone             Stage = ""         // it has not asked, or that is long ago
	StageAwaitingApproval Stage = "asking"   // a keeper of the other circle has to say yes
	StageAwaitingConsent  Stage = "agreeing" // keepers of this one have to
	StageTransferring     Stage = "moving"   // the records are handed over, and the boxes follow
	StageCancelled        Stage = "off"      // it was called off lately
	StageMerged           Stage = "married"  // this box came into its circle lately
)

// recentPeriod is for how long the end of an engagement is told.
const recentPeriod = 7 * 24 * time.Hour

// Status is what a box knows of it.
type Status struct {
	Stage Stage
	// PendingMerge is zero while Single or Married.
	PendingMerge    circlestate.PendingMerge
	AwaitingConsent []roster.Box
	// VerificationWords are those that the inviter shows; only the box that talks with it has them.
	VerificationWords []pair.VerificationWord
	// InviterOffline says that the inviter was not in reach at the last try; Stuck, that a keeper may call it off although Moving.
	InviterOffline, Stalled bool
	// Refusal says why it is Off.
	Refusal *RefusedError
	// CompletedMerge is set while Married.
	CompletedMerge circlestate.CompletedMerge
	// PendingRejoin is set at a box that was given up before it could follow.
	PendingRejoin *PendingRejoin
}

// PendingRejoin says that the circle of this box has joined another one, which has given the box up since.
type PendingRejoin struct {
	Circle     string
	Box, House string // where a keeper has to let it in
}

// Status tells how it stands.
func (r *Coordinator) Status() (s Status) {
	_ = r.readState(func(v circlestate.View) error { // without a circle it is Single
		for _, m := range v.CompletedMerges() {
			if slices.Contains(m.Boxes, r.self) && r.isRecent(m.Time) {
				s = Status{Stage: StageMerged, CompletedMerge: m}
			}
		}
		switch e, _ := v.PendingMerge(); {
		case e.IsActive():
			s = Status{Stage: stageOf(e), PendingMerge: e, AwaitingConsent: e.BoxesWithoutConsent(v.Roster()), Stalled: r.isStalled(e)}
		case r.isRecent(e.CancelledAt) && e.CancelledAt > s.CompletedMerge.Time:
			s = Status{Stage: StageCancelled, PendingMerge: e, Refusal: &RefusedError{Reason: e.CancelReason}}
		}
		return nil
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.lastContact; t.attempt == attemptOf(s.PendingMerge) {
		s.VerificationWords, s.InviterOffline = t.verificationWords, t.offline
		if s.Stage == StageCancelled && t.refusal != nil && t.refusal.Reason == s.Refusal.Reason {
			s.Refusal = t.refusal // it names boxes
		}
	}
	s.PendingRejoin = r.pendingRejoin
	return s
}

func (r *Coordinator) isRecent(ms int64) bool {
	return ms != 0 && r.cfg.Node.AgreedTime().Sub(time.UnixMilli(ms)) < recentPeriod
}

func stageOf(e circlestate.PendingMerge) Stage {
	switch {
	case e.FrozenAt != 0:
		return StageTransferring
	case e.Accepted:
		return StageAwaitingConsent
	}
	return StageAwaitingApproval
}
