package ops

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

// Pairing creates and joins circles, and admits boxes.
type Pairing struct {
	Circle        *circle.Circle
	Inviter       Inviter
	RejoinManager RejoinManager
	Diagnoser     status.Diagnoser
	// RequiredVersionHint says which version of redhen a new box needs, or returns "" if any will do.
	RequiredVersionHint func(*i18n.Translator) string
}

// Operations returns the operations of this family.
func (s Pairing) Operations() []Operation {
	return []Operation{
		BindAction(boxapi.CreateCircle, s.createCircle),
		BindStream(boxapi.JoinCircle, s.join),
		Bind(boxapi.InviteBox, s.inviteBox),
		Bind(boxapi.ListInvites, s.listInvites),
		BindAction(boxapi.RevokeTicket, s.revokeTicket),
		BindAction(boxapi.ApproveBox, s.approveBox),
		BindAction(boxapi.RejectBox, s.rejectBox),
	}
}

// approvalQueue answers the boxes that are waiting for a keeper's approval.
type approvalQueue interface {
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
}

// Inviter manages the tickets that invite boxes to the circle, and the boxes that are waiting for
// approval to join. [pair.Inviter] implements it.
type Inviter interface {
	PendingJoins() []pair.PendingJoin
	Tickets() []pair.IssuedTicket
	approvalQueue
	RevokeTicket(ticket string) error
}

// RejoinManager manages the boxes that were removed from the circle and are waiting to rejoin.
// [rejoin.Manager] implements it.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	approvalQueue
	ChooseSide(house string, key ident.Key) error
}

func toUserDetails(k boxapi.KeeperCredentials) circle.UserDetails {
	return circle.UserDetails{LoginName: k.Login, FullName: k.FullName, Password: k.Password}
}

func (s Pairing) createCircle(ctx context.Context, _ api.Caller, in boxapi.CreateCircleRequest) error {
	return s.Circle.Create(ctx, in.CircleName, circle.BoxLocation{HouseName: in.HouseName, BoxName: in.BoxName}, toUserDetails(in.KeeperCredentials))
}

func (s Pairing) join(_ context.Context, by api.Caller, in boxapi.JoinRequest) (api.Job[boxapi.JoinProgress], error) {
	return func(ctx context.Context, send func(boxapi.JoinProgress)) (boxapi.JoinProgress, error) {
		invitation, _ := ticket.Parse(in.TicketText) // Join reports a malformed ticket
		place := circle.BoxLocation{HouseName: in.HouseName, BoxName: in.BoxName, IsExistingHouse: in.JoinsExistingHouse}
		err := s.Circle.Join(ctx, in.TicketText, place, toUserDetails(in.KeeperCredentials), func(p pair.JoinProgress) {
			send(s.newJoinProgress(by.Translator, p, invitation.InviterID))
		})
		return boxapi.JoinProgress{Done: err == nil}, err
	}, nil
}

func (s Pairing) newJoinProgress(tr *i18n.Translator, p pair.JoinProgress, inviter ident.BoxID) boxapi.JoinProgress {
	step := boxapi.JoinProgress{Stage: boxapi.StageConnecting, CircleName: p.CircleName, InvitingBoxName: p.InviterBoxName, VerificationWords: boxapi.NewVerificationWords(p.VerificationWords)}
	switch p.JoinStage {
	case pair.StageAwaitingApproval:
		step.Stage, step.CircleKeepers, step.KeeperHasAccount = boxapi.StageWaiting, p.CircleInfo.KeeperLogins, p.CircleInfo.RequestedAccount != nil
		for _, h := range p.CircleInfo.Houses {
			step.CircleHouses = append(step.CircleHouses, h.Name)
		}
	case pair.StageAdmitted:
		step.Stage = boxapi.StageAdmitted
	}
	if p.LastAttemptErr != nil {
		step.LastConnectError = p.LastAttemptErr.Error()
		step.Diagnosis = status.Explain(tr, s.Diagnoser.Diagnose(inviter), status.PartnerInviter, "")
	}
	return step
}

// findableTimeout is how long a new invitation waits for the first answer of a public directory.
const findableTimeout = 10 * time.Second

// CheckAutoApproval refuses an invitation that needs no approval to a session that is not confirmed.
// For any other invitation, the approval needs the password.
func CheckAutoApproval(by api.Caller, autoApprove bool) error {
	if autoApprove && by.Credential == api.BySession && !by.IsConfirmed {
		return api.ErrUnconfirmed
	}
	return nil
}

func (s Pairing) inviteBox(ctx context.Context, by api.Caller, in boxapi.InviteBoxRequest) (boxapi.Ticket, error) {
	if err := CheckAutoApproval(by, in.AutoApprove); err != nil {
		return boxapi.Ticket{}, err
	}
	if in.LifetimeSeconds < 0 || in.LifetimeSeconds > int64(pair.GiftTicketTTL/time.Second) {
		return boxapi.Ticket{}, i18n.Refusal(api.CodeBadRequest, "invite.box.lifetime")
	}
	ttl := cmp.Or(time.Duration(in.LifetimeSeconds)*time.Second, pair.ScreenTicketTTL)
	t, err := s.Circle.IssueTicket(pair.TicketOptions{TTL: ttl, AutoApprove: in.AutoApprove})
	if err != nil {
		return boxapi.Ticket{}, err
	}
	out := boxapi.Ticket{ID: t.ID(), Text: t.Text(), Link: t.Link(), Expires: time.Now().Add(ttl), RequiredVersionHint: s.RequiredVersionHint(by.Translator)}
	out.Disk = AdviseDisk(s.Circle, by, circle.MinKeeperShare)
	if by.Credential != api.BySession { // a page need not wait, because it updates itself
		out.Warning = status.WarnIfNotFindable(ctx, by.Translator, s.Diagnoser, findableTimeout)
	}
	return out, nil
}

func (s Pairing) listInvites(ctx context.Context, by api.Caller, _ api.None) (boxapi.InviteList, error) {
	list := boxapi.InviteList{PendingBoxes: []boxapi.PendingBox{}, Tickets: []boxapi.IssuedTicket{}, OutdatedBoxes: rules.OutdatedJoinerFaults(by.Translator, s.Inviter.Tickets())}
	for _, p := range s.Inviter.PendingJoins() {
		list.PendingBoxes = append(list.PendingBoxes, boxapi.PendingBox{
			BoxName: p.Application.BoxName, ID: p.Box, HouseName: p.Application.HouseName, KeeperName: p.Application.KeeperName,
			TicketID: p.TicketID, IsGift: p.Application.IsGift, VerificationWords: boxapi.NewVerificationWords(p.VerificationWords), WaitingSince: p.WaitingSince, KeeperHasAccount: p.HasExistingAccount, JoinsExistingHouse: p.JoinsExistingHouse,
		})
	}
	for _, r := range s.RejoinManager.PendingRequests() {
		list.PendingBoxes = append(list.PendingBoxes, boxapi.PendingBox{BoxName: r.BoxName, ID: r.Box, HouseName: r.HouseName, WaitingSince: r.FirstRequestedAt, VerificationWords: []boxapi.VerificationWord{}, IsRejoining: true, NeedsUpdate: r.IsReleaseTooOld})
	}
	for _, t := range s.Inviter.Tickets() {
		house, person := t.GiftNames()
		var diagnosis status.ConnectivityDiagnosis
		if ticketStateName(t) == "open" && !slices.ContainsFunc(list.PendingBoxes, func(b boxapi.PendingBox) bool { return b.TicketID == t.ID }) {
			diagnosis = status.ExplainTicket(ctx, by.Translator, s.Diagnoser, t.ID, house)
		}
		list.Tickets = append(list.Tickets, boxapi.IssuedTicket{
			ID: t.ID, State: ticketStateName(t), CreatedAt: t.IssuedAt, Expires: t.ExpiresAt, AutoApprove: t.AutoApprove,
			FailedAttempts: t.WrongProofCount, GiftHouse: house, GiftPerson: person, Diagnosis: diagnosis,
		})
	}
	return list, nil
}

func ticketStateName(t pair.IssuedTicket) string {
	switch t.State {
	case pair.TicketUsed:
		return "used"
	case pair.TicketRevoked:
		return "revoked"
	case pair.TicketLocked:
		return "burnt"
	}
	if !time.Now().Before(t.ExpiresAt) {
		return "expired"
	}
	return "open"
}

func (s Pairing) revokeTicket(_ context.Context, _ api.Caller, in boxapi.TicketRequest) error {
	return s.Inviter.RevokeTicket(in.Ticket)
}

func (s Pairing) approveBox(ctx context.Context, _ api.Caller, in boxapi.PendingBoxRequest) error {
	id, queue, err := s.findPendingBox(in.Box)
	if err != nil {
		return err
	}
	return queue.Approve(ctx, id)
}

func (s Pairing) rejectBox(_ context.Context, _ api.Caller, in boxapi.PendingBoxRequest) error {
	id, queue, err := s.findPendingBox(in.Box)
	if err != nil {
		return err
	}
	return queue.Reject(id)
}

// findPendingBox finds the single box with the given name or ID among those that are waiting to
// join or rejoin the circle.
func (s Pairing) findPendingBox(name string) (found ident.BoxID, queue approvalQueue, err error) {
	err = pair.ErrNoPendingJoin
	match := func(box ident.BoxID, boxName string, in approvalQueue) {
		switch {
		case name != string(box) && name != box.Short() && name != boxName:
		case found != "":
			err = i18n.Refusal(api.CodeBadRequest, "answer.ambiguous", "box", name)
		default:
			found, queue, err = box, in, nil
		}
	}
	for _, p := range s.Inviter.PendingJoins() {
		match(p.Box, p.Application.BoxName, s.Inviter)
	}
	for _, r := range s.RejoinManager.PendingRequests() {
		match(r.Box, r.BoxName, s.RejoinManager)
	}
	return found, queue, err
}
