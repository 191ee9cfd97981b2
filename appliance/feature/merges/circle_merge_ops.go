package merges

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
)

// Merges merges two circles.
type Merges struct {
	Circle      *circle.Circle
	Coordinator *circlemerge.Coordinator
}

// Operations returns the operations of this family.
func (s Merges) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(GetMergeStatus, s.status),
		ops.Bind(PreviewMerge, s.preview),
		ops.BindAction(SignMerge, s.sign),
		ops.BindAction(CancelMerge, s.cancel),
		ops.BindAction(ApproveMergeApplicant, s.approve),
		ops.BindAction(RejectMergeApplicant, s.reject),
	}
}

func (s Merges) status(_ context.Context, by api.Caller, _ api.None) (MergeStatus, error) {
	w, state := by.Translator, s.Coordinator.Status()
	m := MergeStatus{Stage: state.Stage, TargetCircle: state.PendingMerge.Preview.InvitingCircleID}
	if head, lines := s.Coordinator.DescribeStatus(w, state, by.Account); head != "" {
		m.Messages = append([]string{head}, lines...)
	}
	if by.IsAtMachine() || ops.IsActiveKeeper(s.Circle, by.Account) {
		if state.Stage == circlemerge.StageAwaitingInviterApproval {
			m.VerificationWords = boxapi.NewVerificationWords(state.VerificationWords)
		}
		for _, a := range s.Coordinator.Applicants() {
			head, lines := a.Describe(w)
			m.Applicants = append(m.Applicants, MergeApplicant{
				CircleName: a.CircleName, Box: a.Box, Messages: append([]string{head}, lines...), VerificationWords: boxapi.NewVerificationWords(a.VerificationWords),
			})
		}
	}
	if len(state.BoxesAwaitingConsent) > 0 {
		preview, err := s.Coordinator.DescribePreview(w, state.PendingMerge.Preview, by.Account)
		m.Preview = &preview
		return m, err
	}
	return m, nil
}

func (s Merges) preview(ctx context.Context, by api.Caller, in MergeRequest) (circlemerge.PreviewText, error) {
	preview, err := s.Coordinator.Preview(ctx, in.TicketText)
	if err != nil {
		return circlemerge.PreviewText{}, err
	}
	return s.Coordinator.DescribePreview(by.Translator, preview, by.Account)
}

func (s Merges) sign(ctx context.Context, _ api.Caller, in MergeRequest) error {
	if in.TicketText == "" {
		return s.Coordinator.Agree(ctx, in.TargetCircle, in.KeeperLogin, in.Password)
	}
	return s.Coordinator.Propose(ctx, in.TicketText, in.KeeperLogin, in.Password)
}

func (s Merges) cancel(ctx context.Context, by api.Caller, _ api.None) error {
	return s.Coordinator.Cancel(ctx, by.Account)
}

// decide accepts or rejects a circle that has applied to merge into this one. The
// name is that of the circle, or the ID of the box that sent the application.
func (s Merges) decide(name string, approve bool) error {
	matches := slices.DeleteFunc(s.Coordinator.Applicants(), func(c circlemerge.ApplicantCircle) bool { return c.CircleName != name && string(c.Box) != name })
	err := pair.ErrNoPendingJoin
	switch {
	case len(matches) > 1:
		return i18n.Refusal("not-waiting", "merge.answer.ambiguous")
	case len(matches) == 1:
		err = s.Coordinator.ApproveOrRejectApplicant(matches[0].Box, approve)
	}
	if errors.Is(err, pair.ErrNoPendingJoin) {
		return &i18n.Error{Key: "merge.answer.gone", StableCode: "not-waiting", Cause: err}
	}
	return err
}

func (s Merges) approve(_ context.Context, _ api.Caller, in MergeApplicantRequest) error {
	return s.decide(in.Circle, true)
}

func (s Merges) reject(_ context.Context, _ api.Caller, in MergeApplicantRequest) error {
	return s.decide(in.Circle, false)
}
