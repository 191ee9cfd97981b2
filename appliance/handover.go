package appliance

import (
	"path/filepath"

	"redhen/appliance/circle/handover"
	"redhen/appliance/i18n"
	"redhen/board/panel"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// HandoverManager returns the component that transfers a box to a new keeper.
func (a *Appliance) HandoverManager() *handover.Manager { return a.handover }

func (a *Appliance) openHandover() {
	if a.isKeyless { // a keyless box cannot sign anything or reach its peers
		return
	}
	a.handover = handover.New(handover.Config{
		Key: a.key, StateFile: filepath.Join(a.cfg.Dir, statedir.InheritanceWaitFile), RaftNode: a.node, Circle: a.circle, Accounts: a.accounts,
		Now: a.node.AgreedTime, InheritanceDelay: a.cfg.InheritanceDelay, Logger: a.log,
	})
}

// recordUserActivity tells the handover manager that a user has authenticated in person, which
// shows that the user is alive.
func (a *Appliance) recordUserActivity(id ident.AccountID) {
	if a.handover != nil {
		a.handover.RecordSignOfLife(id)
	}
}

// showKeyRecoveryCode puts the code on the screen with which the keeper regains a signing key,
// unless the screen already shows another code. BoxInfo omits this code, because anyone who knows
// the keeper's password can read BoxInfo.
func (a *Appliance) showKeyRecoveryCode(tr *i18n.Translator, s *panel.ScreenContent) {
	if a.handover == nil || s.ClaimCode.Value != "" {
		return
	}
	if s.ClaimCode.Value = a.handover.PresenceCode(); s.ClaimCode.Value != "" {
		state, _ := a.handover.State() // on error the code is shown without the keeper's name
		k, _ := state.FindKeeper(a.ownRosterEntry().Keeper)
		s.StatusText += " " + tr.Translate("torch.screen", "name", k.Name)
	}
}
