package lostfiles

import (
	"cmp"
	"context"
	"slices"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

var errNoOffer = i18n.Conflict("nothing-to-recover", "recovery.none")

// offersOf returns an owner's offers, grouped by loss and space. The first of each group stands for it:
// one that is running, or else an open one whose target can be read, with the newest backup.
func (m *Manager) offersOf(owner ident.AccountID) (groups [][]offer) {
	for _, o := range m.offers() {
		if o.context.space.OwnerID != owner {
			continue
		}
		i := slices.IndexFunc(groups, func(g []offer) bool { return g[0].offerKey == o.offerKey })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], o)
	}
	for _, g := range groups {
		slices.SortStableFunc(g, func(a, b offer) int { return cmp.Compare(m.rank(a), m.rank(b)) })
	}
	return groups
}

func (m *Manager) rank(o offer) int {
	switch {
	case m.isRunning(o):
		return 0
	case o.isOpen() && len(o.Failures) == 0 && (o.context.target.Box == "" || m.isAvailable(o.context.target.Box)):
		return 1
	case o.isOpen():
		return 2
	case o.State == backupapi.RecoveryDone:
		return 3
	}
	return 4
}

// isRunning is false for an offer whose runner has gone, so that the owner can accept it again.
func (m *Manager) isRunning(o offer) bool {
	return o.State == backupapi.RecoveryRunning && m.isAvailable(o.Runner)
}

func (m *Manager) isAvailable(id ident.BoxID) bool {
	box, _ := circlestate.ReadRoster(m.cfg.Node).Box(id)
	return id == m.cfg.Box || box.Status == roster.StatusActive && m.cfg.Node.IsPeerOnline(id)
}

// Report describes the offers for the spaces that a user owns.
func (m *Manager) Report(owner ident.AccountID, tr *i18n.Translator) backupapi.BackupRecovery {
	r := backupapi.BackupRecovery{IsUnchecked: m.isUnchecked(m.lastLosses()), Offers: []backupapi.RecoveryOffer{}}
	for _, group := range m.offersOf(owner) {
		if o := group[0]; o.State != backupapi.RecoveryDismissed {
			r.Offers = append(r.Offers, m.describe(o, tr))
		}
	}
	return r
}

func (m *Manager) describe(o offer, tr *i18n.Translator) backupapi.RecoveryOffer {
	if o.State == backupapi.RecoveryRunning {
		m.locked(func() { o.Result = m.running[o.offerKey] })
		if !m.isRunning(o) {
			o.State = backupapi.RecoveryOffered
		}
	}
	sp := o.context.space
	described := backupapi.RecoveryOffer{
		Space:        sp.Name,
		State:        o.State,
		BackupTime:   o.BackupTime,
		IsIncomplete: o.IsIncomplete,
		Files:        o.Files,
		Bytes:        o.Bytes,
		IsService:    sp.IsService(),
		Copied:       o.Result.Copied,
		Renamed:      o.Result.Renamed,
		Missing:      o.Result.Missing,
		Failure:      cmp.Or(o.Failures[tr.Lang()], o.Failures["en"]),
	}
	described.MayHaveDeleted = o.context.loss.hasLostDeletions()
	if !o.context.isPersonal {
		described.Title = cmp.Or(sp.Title, sp.Name)
	}
	return described
}

// Accept begins to bring back all that is offered to an owner. A directory or disk is read by its own box.
// The data of a service is left out, because older and newer parts of it do not fit together.
func (m *Manager) Accept(ctx context.Context, owner ident.AccountID) error {
	hasAny := false
	for _, group := range m.offersOf(owner) {
		o := group[0]
		if !o.isOpen() || o.context.space.IsService() {
			continue
		}
		hasAny = true
		if m.isRunning(o) {
			continue
		}
		o.State = backupapi.RecoveryRunning
		o.Runner = cmp.Or(o.context.target.Box, m.cfg.Box)
		o.Failures = nil
		if o.Runner != m.cfg.Box && (!m.isAvailable(o.Runner) || !m.isShared()) {
			box, _ := circlestate.ReadRoster(m.cfg.Node).Box(o.Runner)
			o = m.failed(o, i18n.NewError("recovery.box-offline", "box", box.Name))
		}
		m.update(o)
	}
	if !hasAny {
		return errNoOffer
	}
	m.save(ctx)
	sleep.Wake(m.wake)
	return nil
}

// Dismiss closes an owner's offers, except those that are running.
func (m *Manager) Dismiss(ctx context.Context, owner ident.AccountID) error {
	hasAny := false
	for _, group := range m.offersOf(owner) {
		if group[0].isOpen() && !m.isRunning(group[0]) {
			hasAny = true
			m.dismissOpen(group)
		}
	}
	if !hasAny {
		return errNoOffer
	}
	m.save(ctx)
	return nil
}

func (m *Manager) dismissOpen(offers []offer) {
	for _, o := range offers {
		if o.isOpen() {
			o.State = backupapi.RecoveryDismissed
			m.update(o)
		}
	}
}

// failed returns an offer that can be accepted again, and says why it has stopped.
func (m *Manager) failed(o offer, err error) offer {
	o.State = backupapi.RecoveryOffered
	o.Failures = map[string]string{}
	for _, tr := range i18n.Languages() {
		o.Failures[tr.Lang()] = m.cfg.DescribeError(tr, err)
	}
	return o
}
