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

// caller is a box that asks to join.
type caller struct {
	pair.Pending
	Keeper string          // what friends call whose box it is
	Old    *status.Fault   // instead of all that: it came, and was too old
	Circle *mergeui.Suitor // instead of all that: a whole circle asks
}

// callers are the boxes that wait, and those that were too old to.
func (q *request) callers() (list []caller, err error) {
	for _, f := range status.Outdated(q.Words, q.cfg.Desk.Tickets()) {
		list = append(list, caller{Old: &f})
	}
	for _, s := range mergeui.Suitors(q.Request, q.cfg.Marriage) {
		list = append(list, caller{Circle: &s})
	}
	waiting := q.cfg.Desk.Pending()
	if len(waiting) == 0 {
		return list, nil
	}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return nil, err
	}
	for _, p := range waiting {
		list = append(list, caller{Pending: p, Keeper: nameOf(p, accounts)})
	}
	return list, nil
}

// nameOf is what the circle calls the keeper of a box that asks to join, what they call
// themselves, or else their login name. Nobody has vouched yet for what a stranger sends,
// so only what could be any name is shown.
func nameOf(p pair.Pending, accounts []circlestate.Account) string {
	a := p.Application
	if name := page.People(accounts)[a.Keeper]; p.Known && name != "" {
		return name
	}
	var own circlestate.Account
	if err := wire.Unmarshal(a.Account, &own); err != nil || roster.CheckName(own.FullName) != nil {
		return a.KeeperName
	}
	return own.FullName
}
