package circlemerge

import (
	"slices"
	"time"

	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Stage says how far the merge of a circle into another one has progressed. The values are sent to
// clients and must not change.
type Stage string

// The stages of a merge.
const (
	StageNone                      Stage = ""         // no merge is pending, and none ended recently
	StageAwaitingInviterApproval   Stage = "asking"   // a keeper of the inviting circle has to approve
	StageAwaitingOwnKeepersConsent Stage = "agreeing" // keepers of this circle have to agree
	StageTransferring              Stage = "moving"   // the circle's state is being sent, and its boxes are moving to the other circle
	StageCancelled                 Stage = "off"      // the merge was cancelled recently
	StageMerged                    Stage = "married"  // this box was merged into its circle recently
)

// finishedMergeReportPeriod is how long a completed or cancelled merge is reported.
const finishedMergeReportPeriod = 7 * 24 * time.Hour

// Status is what a box knows about the merge of its circle.
type Status struct {
	Stage Stage
	// PendingMerge is zero in [StageNone] and [StageMerged].
	PendingMerge circlestate.PendingMerge
	// BoxesAwaitingConsent lists the boxes whose keepers have not agreed yet.
	BoxesAwaitingConsent []roster.Box
	// VerificationWords are shown to users, who compare them with the words that the inviting box
	// shows to confirm that the right boxes are connected. Only the box that communicates with the
	// inviting box has them.
	VerificationWords []pair.VerificationWord
	// IsInviterOffline means that the last request to the inviter failed. IsTransferStalled means
	// that a keeper may cancel the merge although it is in [StageTransferring].
	IsInviterOffline, IsTransferStalled bool
	// CancellationReason is the reason for [StageCancelled].
	CancellationReason *RefusedError
	// CompletedMerge is set in [StageMerged].
	CompletedMerge circlestate.CompletedMerge
	// PendingRejoin is set if this box was declared lost before it could move to the other circle.
	PendingRejoin *PendingRejoin
}

// PendingRejoin means that the circle of this box has merged into another circle, which has since
// declared this box lost.
type PendingRejoin struct {
	CircleName                           string
	ApprovingBoxName, ApprovingHouseName string // where a keeper has to approve the rejoin
}

// Status returns the status of the current or most recent merge.
func (r *Coordinator) Status() (s Status) {
	_ = r.readState(func(v circlestate.View) error { // a box without a circle is in StageNone
		for _, m := range v.CompletedMerges() {
			if slices.Contains(m.JoinedBoxes, r.localBoxID) && r.isRecent(m.MergedAt) {
				s = Status{Stage: StageMerged, CompletedMerge: m}
			}
		}
		switch e, _ := v.PendingMerge(); {
		case e.IsActive():
			s = Status{Stage: stageOf(e), PendingMerge: e, BoxesAwaitingConsent: e.BoxesWithoutConsent(v.Roster()), IsTransferStalled: r.isTransferStalled(e)}
		case r.isRecent(e.CancelledAt) && e.CancelledAt > s.CompletedMerge.MergedAt:
			s = Status{Stage: StageCancelled, PendingMerge: e, CancellationReason: &RefusedError{ReasonCode: e.CancelReason}}
		}
		return nil
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.lastInviterContact; t.mergeAttemptID == mergeAttemptIDOf(s.PendingMerge) {
		s.VerificationWords, s.IsInviterOffline = t.verificationWords, t.isInviterOffline
		if s.Stage == StageCancelled && t.refusal != nil && t.refusal.ReasonCode == s.CancellationReason.ReasonCode {
			s.CancellationReason = t.refusal // prefer the refusal that this box received itself, because it also lists the outdated boxes
		}
	}
	s.PendingRejoin = r.pendingRejoin
	return s
}

func (r *Coordinator) isRecent(ms int64) bool {
	return ms != 0 && r.cfg.RaftNode.AgreedTime().Sub(time.UnixMilli(ms)) < finishedMergeReportPeriod
}

func stageOf(e circlestate.PendingMerge) Stage {
	switch {
	case e.FrozenAt != 0:
		return StageTransferring
	case e.IsAcceptedByInviter:
		return StageAwaitingOwnKeepersConsent
	}
	return StageAwaitingInviterApproval
}
