package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/health/status"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// joinRequest is a box that asks to join.
type joinRequest struct {
	pair.PendingJoin
	Keeper      string             // what friends call whose box it is
	TooOldFault *status.Fault      // instead of all that: it came, and was too old
	Circle      *mergeui.Applicant // instead of all that: a whole circle asks
}

// listJoinRequests are the boxes that wait, and those that were too old to.
func (q *request) listJoinRequests() (list []joinRequest, err error) {
	for _, f := range status.OutdatedJoinerFaults(q.Translator, q.cfg.Inviter.Tickets()) {
		list = append(list, joinRequest{TooOldFault: &f})
	}
	for _, s := range mergeui.Applicants(q.Request, q.cfg.CircleMerge) {
		list = append(list, joinRequest{Circle: &s})
	}
	waiting := q.cfg.Inviter.PendingJoins()
	if len(waiting) == 0 {
		return list, nil
	}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return nil, err
	}
	for _, p := range waiting {
		list = append(list, joinRequest{PendingJoin: p, Keeper: applicantKeeperName(p, accounts)})
	}
	return list, nil
}

// applicantKeeperName is what the circle calls the keeper of a box that asks to join, what they call
// themselves, or else their login name. Nobody has vouched yet for what a stranger sends,
// so only what could be any name is shown.
func applicantKeeperName(p pair.PendingJoin, accounts []circlestate.Account) string {
	a := p.Application
	if name := page.DisplayNames(accounts)[a.Keeper]; p.ExistingKeeper && name != "" {
		return name
	}
	var own circlestate.Account
	if err := wire.Unmarshal(a.Account, &own); err != nil || roster.ValidateName(own.FullName) != nil {
		return a.KeeperName
	}
	return own.FullName
}
