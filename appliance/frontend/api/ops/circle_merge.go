package ops

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/frontend/api"
	"redhen/provision/pair"
)

// Merges merges two circles.
type Merges struct {
	Coordinator *circlemerge.Coordinator
}

// Operations returns the operations of this family.
func (s Merges) Operations() []Operation {
	return []Operation{
		bind(api.GetMergeStatus, s.status),
		bind(api.PreviewMerge, s.preview),
		bindAction(api.SignMerge, s.sign),
		bindAction(api.CancelMerge, s.cancel),
		bindAction(api.ApproveMergeApplicant, s.approve),
		bindAction(api.RejectMergeApplicant, s.reject),
	}
}

func (s Merges) status(_ context.Context, by api.Caller, _ api.None) (api.MergeStatus, error) {
	w, state := by.Translator, s.Coordinator.Status()
	m := api.MergeStatus{Stage: state.Stage, TargetCircle: state.PendingMerge.Preview.InvitingCircleID}
	if head, lines := s.Coordinator.DescribeStatus(w, state, by.Account); head != "" {
		m.Messages = append([]string{head}, lines...)
	}
	if state.Stage == circlemerge.StageAwaitingInviterApproval {
		m.VerificationWords = api.NewVerificationWords(state.VerificationWords)
	}
	for _, applicant := range s.Coordinator.Applicants() {
		head, lines := applicant.Describe(w)
		m.Applicants = append(m.Applicants, api.MergeApplicant{
			CircleName:        applicant.CircleName,
			Box:               applicant.Box,
			Messages:          append([]string{head}, lines...),
			VerificationWords: api.NewVerificationWords(applicant.VerificationWords),
		})
	}
	if len(state.BoxesAwaitingConsent) > 0 {
		preview, err := s.Coordinator.DescribePreview(w, state.PendingMerge.Preview, by.Account)
		m.Preview = &preview
		return m, err
	}
	return m, nil
}

func (s Merges) preview(ctx context.Context, by api.Caller, in api.MergeRequest) (circlemerge.PreviewText, error) {
	preview, err := s.Coordinator.Preview(ctx, in.TicketText)
	if err != nil {
		return circlemerge.PreviewText{}, err
	}
	return s.Coordinator.DescribePreview(by.Translator, preview, by.Account)
}

func (s Merges) sign(ctx context.Context, _ api.Caller, in api.MergeRequest) error {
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
	switch {
	case len(matches) == 0:
		return &api.Error{Code: "not-waiting", Message: "No such circle is waiting for approval. Nothing was changed. List the waiting circles with redhen merge."}
	case len(matches) > 1:
		return &api.Error{Code: "not-waiting", Message: "Two circles with that name are waiting. Nothing was changed. Specify the ID of the one whose words match."}
	}
	err := s.Coordinator.ApproveOrRejectApplicant(matches[0].Box, approve)
	if errors.Is(err, pair.ErrNoPendingJoin) {
		return &api.Error{Code: "not-waiting", Message: "That circle is no longer waiting. Nothing was changed. List the waiting circles with redhen merge."}
	}
	return err
}

func (s Merges) approve(_ context.Context, _ api.Caller, in api.MergeApplicantRequest) error {
	return s.decide(in.Circle, true)
}

func (s Merges) reject(_ context.Context, _ api.Caller, in api.MergeApplicantRequest) error {
	return s.decide(in.Circle, false)
}
