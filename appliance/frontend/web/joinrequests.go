package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// joinRequest is the template data for a box that asks to join the circle.
type joinRequest struct {
	pair.PendingJoin
	KeeperDisplayName string             // display name of the box's keeper
	TooOldFault       *status.Fault      // if set, replaces the fields above: the box's software was too old to join
	MergeApplicant    *mergeui.Applicant // if set, replaces the fields above: a whole circle asks to merge
}

// listJoinRequests returns the boxes that were too old to join, the circles that ask to merge, and
// the boxes that are waiting for approval.
func (q *request) listJoinRequests() (list []joinRequest, err error) {
	for _, f := range rules.OutdatedJoinerFaults(q.Translator, q.cfg.BoxInviter.Tickets()) {
		list = append(list, joinRequest{TooOldFault: &f})
	}
	for _, s := range q.features.MergePages.Applicants(q.Request) {
		list = append(list, joinRequest{MergeApplicant: &s})
	}
	waiting := q.cfg.BoxInviter.PendingJoins()
	if len(waiting) == 0 {
		return list, nil
	}
	accounts, err := q.cfg.AccountService.Accounts()
	if err != nil {
		return nil, err
	}
	for _, p := range waiting {
		list = append(list, joinRequest{PendingJoin: p, KeeperDisplayName: applicantKeeperName(p, accounts)})
	}
	return list, nil
}

// applicantKeeperName returns the display name of the keeper of a box that asks to join. It prefers
// the name of the keeper's account in this circle, then the full name in the join request, and then
// the login name. The join request is still unverified, so the full name in it is shown only if it
// is a valid name.
func applicantKeeperName(p pair.PendingJoin, accounts []circlestate.Account) string {
	a := p.Application
	if name := page.DisplayNames(accounts)[a.KeeperID]; p.HasExistingAccount && name != "" {
		return name
	}
	var own circlestate.Account
	if err := wire.Unmarshal(a.NewAccountRecord, &own); err != nil || roster.ValidateName(own.FullName) != nil {
		return a.KeeperName
	}
	return own.FullName
}
