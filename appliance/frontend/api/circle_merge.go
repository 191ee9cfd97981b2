package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
)

// MergeRequest is a keeper's signed approval for this circle to merge into another one. Ticket is
// an invitation from the other circle. If this circle has already applied to merge, Ticket is empty
// and TargetCircle identifies the other circle.
type MergeRequest struct {
	Ticket       string         `json:"ticket,omitempty"`
	TargetCircle ident.CircleID `json:"into,omitempty"`
	Keeper       string         `json:"keeper,omitempty"`
	Password     string         `json:"password,omitempty"`
}

// MergeStatus describes the progress of this circle's merge into another circle, and lists the
// circles that have applied to merge into this one.
type MergeStatus struct {
	Stage        circlemerge.Stage `json:"stage,omitempty"`
	TargetCircle ident.CircleID    `json:"into,omitempty"`
	// Messages describes the progress of the merge as a heading followed by sentences.
	// VerificationWords are the words that the inviting circle displays too, so that users can
	// compare them.
	Messages          []string                 `json:"told,omitempty"`
	VerificationWords []VerificationWord       `json:"words,omitempty"`
	Preview           *circlemerge.PreviewText `json:"brief,omitempty"` // set while keepers still have to agree
	Applicants        []MergeApplicant         `json:"suitors,omitempty"`
}

// MergeApplicant is a circle that has applied to merge into this one.
type MergeApplicant struct {
	Circle            string             `json:"circle"`
	Box               ident.BoxID        `json:"box"` // the box that applies on the circle's behalf
	Messages          []string           `json:"told"`
	VerificationWords []VerificationWord `json:"words"`
}

func (s *server) registerMergeRoutes(handle func(string, func(*http.Request) (any, error))) {
	if s.CircleMergeCoordinator == nil {
		return
	}
	for pattern, handler := range map[string]func(*http.Request) (any, error){
		"GET /v1/marriage":                     s.handleMergeStatus,
		"POST /v1/marriage/look":               s.handlePreviewMerge,
		"POST /v1/marriage":                    s.handleSignMerge,
		"DELETE /v1/marriage":                  s.handleCancelMerge,
		"POST /v1/marriage/suitors/{circle}":   s.handleDecideApplicant,
		"DELETE /v1/marriage/suitors/{circle}": s.handleDecideApplicant,
	} {
		handle(pattern, func(r *http.Request) (any, error) {
			out, err := handler(r)
			if h, ok := errors.AsType[*circlemerge.RefusedError](err); ok {
				err = &Error{h.Reason, h.Translate(i18n.English())}
			}
			return out, err
		})
	}
}

func (s *server) handleMergeStatus(*http.Request) (any, error) {
	keeper, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	w, state := i18n.English(), s.CircleMergeCoordinator.Status()
	m := MergeStatus{Stage: state.Stage, TargetCircle: state.PendingMerge.Preview.InvitingCircleID}
	if head, lines := s.CircleMergeCoordinator.DescribeStatus(w, state, keeper); head != "" {
		m.Messages = append([]string{head}, lines...)
	}
	if state.Stage == circlemerge.StageAwaitingApproval {
		m.VerificationWords = toVerificationWords(state.VerificationWords)
	}
	for _, applicant := range s.CircleMergeCoordinator.Applicants() {
		head, lines := applicant.Describe(w)
		m.Applicants = append(m.Applicants, MergeApplicant{applicant.CircleName, applicant.Box, append([]string{head}, lines...), toVerificationWords(applicant.VerificationWords)})
	}
	if len(state.BoxesAwaitingConsent) > 0 {
		preview, err := s.CircleMergeCoordinator.DescribePreview(w, state.PendingMerge.Preview, keeper)
		m.Preview = &preview
		return m, err
	}
	return m, nil
}

func (s *server) handlePreviewMerge(r *http.Request) (any, error) {
	var m MergeRequest
	keeper, err := s.keeperAccountID()
	if err = errors.Join(err, decodeRequest(r, &m)); err != nil {
		return nil, err
	}
	preview, err := s.CircleMergeCoordinator.Preview(r.Context(), m.Ticket)
	if err != nil {
		return nil, err
	}
	return s.CircleMergeCoordinator.DescribePreview(i18n.English(), preview, keeper)
}

func (s *server) handleSignMerge(r *http.Request) (any, error) {
	var m MergeRequest
	if err := decodeRequest(r, &m); err != nil {
		return nil, err
	}
	if m.Ticket == "" {
		return nil, s.CircleMergeCoordinator.Agree(r.Context(), m.TargetCircle, m.Keeper, m.Password)
	}
	return nil, s.CircleMergeCoordinator.Propose(r.Context(), m.Ticket, m.Keeper, m.Password)
}

func (s *server) handleCancelMerge(r *http.Request) (any, error) {
	keeper, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	return nil, s.CircleMergeCoordinator.Cancel(r.Context(), keeper)
}

// handleDecideApplicant accepts or rejects a circle that has applied to merge into this one. The
// request identifies that circle by its name or by the ID of the box that sent the application.
func (s *server) handleDecideApplicant(r *http.Request) (any, error) {
	name := r.PathValue("circle")
	matches := slices.DeleteFunc(s.CircleMergeCoordinator.Applicants(), func(c circlemerge.Applicant) bool { return c.CircleName != name && string(c.Box) != name })
	switch {
	case len(matches) == 0:
		return nil, &Error{"not-waiting", "No such circle is waiting to be let in. Nothing was changed. Look who waits with redhen merge."}
	case len(matches) > 1:
		return nil, &Error{"not-waiting", "Two circles of that name are waiting. Nothing was changed. Name the one whose words are right by its ID."}
	}
	err := s.CircleMergeCoordinator.DecideApplicant(matches[0].Box, r.Method == http.MethodPost)
	if errors.Is(err, pair.ErrNotPending) {
		return nil, &Error{"not-waiting", "That circle waits no more. Nothing was changed. Look who waits with redhen merge."}
	}
	return nil, err
}

// MergeStatus returns the progress of this circle's merge into another circle, and the circles that
// have applied to merge into this one.
func (c *Client) MergeStatus(ctx context.Context) (MergeStatus, error) {
	return fetchJSON[MergeStatus](ctx, c, "GET", "/v1/marriage", nil)
}

// PreviewMerge describes what would happen if this circle merged into the circle that issued the
// invitation ticket. It changes nothing.
func (c *Client) PreviewMerge(ctx context.Context, ticket string) (circlemerge.PreviewText, error) {
	return fetchJSON[circlemerge.PreviewText](ctx, c, "POST", "/v1/marriage/look", MergeRequest{Ticket: ticket})
}

// SignMerge submits a keeper's signed approval of a merge.
func (c *Client) SignMerge(ctx context.Context, m MergeRequest) error {
	return c.call(ctx, "POST", "/v1/marriage", m, nil)
}

// CancelMerge rejects the pending merge on behalf of this box's keeper.
func (c *Client) CancelMerge(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/marriage", nil, nil)
}

// DecideApplicant accepts or rejects a circle that has applied to merge. The circle is identified
// by its name or by the ID of the box that applies.
func (c *Client) DecideApplicant(ctx context.Context, circle string, accept bool) error {
	method := http.MethodDelete
	if accept {
		method = http.MethodPost
	}
	return c.call(ctx, method, "/v1/marriage/suitors/"+url.PathEscape(circle), nil, nil)
}
