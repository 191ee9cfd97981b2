package apiserver

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

func toUserDetails(k api.KeeperCredentials) circle.UserDetails {
	return circle.UserDetails{LoginName: k.Login, FullName: k.FullName, Password: k.Password}
}

func (s *server) handleCreateCircle(r *http.Request) (any, error) {
	var f api.CreateCircleRequest
	if err := decodeRequest(r, &f); err != nil {
		return nil, err
	}
	err := s.Circle.Create(r.Context(), f.CircleName, circle.BoxLocation{HouseName: f.HouseName, BoxName: f.BoxName}, toUserDetails(f.KeeperCredentials))
	return nil, err
}

// handleJoin joins a circle and streams the progress, one line per update, until the box is
// admitted or rejected.
func (s *server) handleJoin(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes)
	var j api.JoinRequest
	if err := decodeRequest(r, &j); err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	send := startProgressStream[api.JoinProgress](w)
	invitation, _ := ticket.Parse(j.TicketText) // Join reports a malformed ticket
	err := s.Circle.Join(r.Context(), j.TicketText, circle.BoxLocation{HouseName: j.HouseName, BoxName: j.BoxName, IsExistingHouse: j.JoinsExistingHouse}, toUserDetails(j.KeeperCredentials),
		func(p pair.JoinProgress) { send(s.newJoinProgress(p, invitation.InviterID)) })
	if err != nil {
		send(api.JoinProgress{Error: s.toStreamedAPIError("join", err)})
		return
	}
	send(api.JoinProgress{Done: true})
}

func (s *server) newJoinProgress(p pair.JoinProgress, inviter ident.BoxID) api.JoinProgress {
	step := api.JoinProgress{Stage: api.StageConnecting, CircleName: p.CircleName, InvitingBoxName: p.InviterBoxName, VerificationWords: api.NewVerificationWords(p.VerificationWords)}
	switch p.JoinStage {
	case pair.StageAwaitingApproval:
		step.Stage, step.CircleKeepers, step.KeeperHasAccount = api.StageWaiting, p.CircleInfo.KeeperLogins, p.CircleInfo.RequestedAccount != nil
		for _, h := range p.CircleInfo.Houses {
			step.CircleHouses = append(step.CircleHouses, h.Name)
		}
	case pair.StageAdmitted:
		step.Stage = api.StageAdmitted
	}
	if p.LastAttemptErr != nil {
		step.LastConnectError = p.LastAttemptErr.Error()
		step.Diagnosis = status.Explain(i18n.English(), s.DirectoryHost.Diagnose(inviter), status.PartnerInviter, "")
	}
	return step
}

// findableTimeout is how long a new invitation waits for the first answer of a public directory.
const findableTimeout = 10 * time.Second

func (s *server) handleInviteBox(r *http.Request) (any, error) {
	var req api.InviteBoxRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	ttl := time.Duration(req.LifetimeSeconds) * time.Second
	if req.LifetimeSeconds < 0 || req.LifetimeSeconds > int64(pair.GiftTicketTTL/time.Second) {
		return nil, &api.Error{Code: api.CodeBadRequest, Message: "An invitation can be valid for at most 30 days. Nothing was changed. Choose a time from 1 second to 30 days."}
	}
	if ttl == 0 {
		ttl = pair.ScreenTicketTTL
	}
	t, err := s.Circle.IssueTicket(pair.TicketOptions{TTL: ttl, AutoApprove: req.AutoApprove})
	if err != nil {
		return nil, err
	}
	return api.Ticket{
		ID:                  t.ID(),
		Text:                t.Text(),
		Link:                t.Link(),
		Expires:             time.Now().Add(ttl),
		RequiredVersionHint: s.requiredVersionHint(),
		Disk:                s.adviseDisk(circle.MinKeeperShare),
		Warning:             status.WarnIfNotFindable(r.Context(), i18n.English(), s.DirectoryHost, findableTimeout),
	}, nil
}

// requiredVersionHint returns a sentence on the redhen version that a new box needs, or "" if any version
// will do.
func (s *server) requiredVersionHint() string {
	if s.RequiredVersionHint == nil {
		return ""
	}
	return s.RequiredVersionHint(i18n.English())
}

func (s *server) handleInviteAccount(r *http.Request) (any, error) {
	var req api.InviteUserRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	inv, err := s.Circle.InviteUser(r.Context(), by, req.Login, req.FullName)
	return api.UserInvitation{Code: inv.Code, Expires: inv.Expires}, err
}

// keeperAccountID returns the account of this box's keeper. Actions taken through the socket are
// attributed to that account.
func (s *server) keeperAccountID() (ident.AccountID, error) {
	roster := s.Circle.Roster()
	if roster == nil {
		return "", circle.ErrNoCircle
	}
	me, _ := roster.Box(s.BoxInfo().ID)
	return me.KeeperID, nil
}

func (s *server) handleListInvites(req *http.Request) (any, error) {
	list := api.InviteList{PendingBoxes: []api.PendingBox{}, Tickets: []api.IssuedTicket{}, OutdatedBoxes: rules.OutdatedJoinerFaults(i18n.English(), s.Circle.Inviter().Tickets())}
	for _, p := range s.Circle.Inviter().PendingJoins() {
		list.PendingBoxes = append(list.PendingBoxes, api.PendingBox{
			BoxName: p.Application.BoxName, ID: p.Box, HouseName: p.Application.HouseName, KeeperName: p.Application.KeeperName,
			TicketID: p.TicketID, IsGift: p.Application.IsGift, VerificationWords: api.NewVerificationWords(p.VerificationWords), WaitingSince: p.WaitingSince, KeeperHasAccount: p.HasExistingAccount, JoinsExistingHouse: p.JoinsExistingHouse,
		})
	}
	for _, r := range s.RejoinManager.PendingRequests() {
		list.PendingBoxes = append(list.PendingBoxes, api.PendingBox{BoxName: r.BoxName, ID: r.Box, HouseName: r.HouseName, WaitingSince: r.FirstRequestedAt, VerificationWords: []api.VerificationWord{}, IsRejoining: true, NeedsUpdate: r.IsReleaseTooOld})
	}
	for _, t := range s.Circle.Inviter().Tickets() {
		house, person := t.GiftNames()
		var diagnosis status.ConnectivityDiagnosis
		if ticketStateName(t) == "open" && !slices.ContainsFunc(list.PendingBoxes, func(b api.PendingBox) bool { return b.TicketID == t.ID }) {
			diagnosis = status.ExplainTicket(req.Context(), i18n.English(), s.DirectoryHost, t.ID, house)
		}
		list.Tickets = append(list.Tickets, api.IssuedTicket{
			Diagnosis:      diagnosis,
			ID:             t.ID,
			State:          ticketStateName(t),
			CreatedAt:      t.IssuedAt,
			Expires:        t.ExpiresAt,
			AutoApprove:    t.AutoApprove,
			FailedAttempts: t.WrongProofCount,
			GiftHouse:      house,
			GiftPerson:     person,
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

func (s *server) handleRevokeTicket(r *http.Request) (any, error) {
	return nil, s.Circle.Inviter().RevokeTicket(r.PathValue("ticket"))
}

func (s *server) handleApproveBox(r *http.Request) (any, error) {
	id, rejoining, err := s.findPendingBox(r.PathValue("box"))
	switch {
	case err != nil:
		return nil, err
	case rejoining:
		return nil, s.RejoinManager.Approve(r.Context(), id)
	}
	return nil, s.Circle.Inviter().Approve(r.Context(), id)
}

func (s *server) handleRejectBox(r *http.Request) (any, error) {
	id, rejoining, err := s.findPendingBox(r.PathValue("box"))
	switch {
	case err != nil:
		return nil, err
	case rejoining:
		return nil, s.RejoinManager.Reject(id)
	}
	return nil, s.Circle.Inviter().Reject(id)
}

// findPendingBox finds the single box with the given name or ID among those that are waiting to
// join the circle. rejoining reports that the box used to be a member.
func (s *server) findPendingBox(name string) (found ident.BoxID, rejoining bool, err error) {
	type candidate struct {
		box       ident.BoxID
		name      string
		rejoining bool
	}
	var all []candidate
	for _, p := range s.Circle.Inviter().PendingJoins() {
		all = append(all, candidate{p.Box, p.Application.BoxName, false})
	}
	for _, r := range s.RejoinManager.PendingRequests() {
		all = append(all, candidate{r.Box, r.BoxName, true})
	}
	for _, p := range all {
		if name != string(p.box) && name != p.box.Short() && name != p.name {
			continue
		}
		if found != "" {
			return "", false, &api.Error{Code: api.CodeBadRequest, Message: fmt.Sprintf("Two boxes named %q are waiting. Neither was approved. Specify the correct one by its ID.", name)}
		}
		found, rejoining = p.box, p.rejoining
	}
	if found == "" {
		return "", false, pair.ErrNoPendingJoin
	}
	return found, rejoining, nil
}

func (s *server) handleChooseSide(r *http.Request) (any, error) {
	var k api.ChooseSideRequest
	if err := decodeRequest(r, &k); err != nil {
		return nil, err
	}
	key, err := s.Circle.KeeperKey(r.Context(), k.KeeperLogin, k.Password)
	if err != nil {
		return nil, err
	}
	return nil, s.RejoinManager.ChooseSide(k.HouseName, key)
}
