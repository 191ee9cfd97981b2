package web

import (
	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// joinRequest is the template data for a box that asks to join the circle.
type joinRequest struct {
	pair.PendingJoin
	KeeperDisplayName  string        // display name of the box's keeper
	ReleaseTooOldFault *status.Fault // if set, replaces the fields above: the box's software was too old to join
	FeaturePart        *page.Part    // if set, replaces the fields above: for example, a whole circle asks to merge
	// ReplacedBoxName names the keeper's offline box, which the joining box probably replaces.
	// IsAtReplacedHouse is set if both boxes are in the same house.
	ReplacedBoxName   string
	IsAtReplacedHouse bool
	// SimilarAccountName is set if the request would create an account for a person who seems to
	// have one already.
	SimilarAccountName string
	// IsOwnBox is set if the box has proved that it knows the current user's password.
	IsOwnBox bool
}

// listJoinRequests returns the boxes that were too old to join, the circles that ask to merge, and
// the boxes that are waiting for approval.
func (q *request) listJoinRequests(tooOld []status.Fault) (list []joinRequest, err error) {
	for _, f := range tooOld {
		list = append(list, joinRequest{ReleaseTooOldFault: &f})
	}
	for _, part := range q.featureRoutes.parts(q.Request, page.SlotJoinRequests) {
		list = append(list, joinRequest{FeaturePart: &part})
	}
	waiting := q.cfg.BoxInviter.PendingJoins()
	if len(waiting) == 0 {
		return list, nil
	}
	accounts, err := q.cfg.CircleRecords.Accounts()
	if err != nil {
		return nil, err
	}
	for _, p := range waiting {
		list = append(list, q.describeJoinRequest(p, accounts))
	}
	return list, nil
}

// describeJoinRequest returns the template data for one box that is waiting for approval.
func (q *request) describeJoinRequest(p pair.PendingJoin, accounts []circlestate.Account) joinRequest {
	j := joinRequest{PendingJoin: p, KeeperDisplayName: q.applicantKeeperName(p, accounts)}
	r := q.cfg.Circle.Roster()
	if p.Application.IsGift {
		return j
	}
	if !p.HasExistingAccount {
		if similar := account.AccountsWithSimilarName(accounts, j.KeeperDisplayName); len(similar) > 0 {
			j.SimilarAccountName = account.FullName(similar[0])
		}
		return j
	}
	j.IsOwnBox = q.isOwnNewBox(p)
	report, _ := q.statusReport() // without a report, no box counts as offline
	for _, b := range r.ActiveBoxes() {
		if b.KeeperID == p.Application.KeeperID && report.BoxByID(b.ID).Connection.Kind == status.ConnOffline {
			h, _ := r.House(b.House)
			j.ReplacedBoxName, j.IsAtReplacedHouse = q.Translator.FormatBoxAndHouse(b.Name, h.Name), b.House == p.Application.HouseID
		}
	}
	if q.cfg.CircleRecords.Partitioned() { // the loss must be reported before the approval, not after it
		j.ReplacedBoxName = ""
	}
	return j
}

// isOwnNewBox reports whether a waiting box has proved that it knows the current user's password.
func (q *request) isOwnNewBox(p pair.PendingJoin) bool {
	return !p.Application.IsGift && p.HasExistingAccount && p.Application.KeeperID == q.UserSession.Account
}

// applicantKeeperName returns the display name of the keeper of a box that asks to join. It prefers
// the recipient of a gift, then the name of the keeper's account in this circle, then the full name
// in the join request, and then the login name. The join request is still unverified, so the full
// name in it is shown only if it is a valid name.
func (q *request) applicantKeeperName(p pair.PendingJoin, accounts []circlestate.Account) string {
	a := p.Application
	if a.IsGift {
		for _, t := range q.cfg.BoxInviter.Tickets() {
			if _, person := t.GiftNames(); t.ID == p.TicketID && person != "" {
				return person
			}
		}
	}
	if name := account.DisplayNames(accounts)[a.KeeperID]; p.HasExistingAccount && name != "" {
		return name
	}
	var own circlestate.Account
	if err := wire.Unmarshal(a.NewAccountRecord, &own); err != nil || roster.ValidatePersonName(own.FullName) != nil {
		return a.KeeperName
	}
	return own.FullName
}
