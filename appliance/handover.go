package appliance

import (
	"path/filepath"

	"redhen/appliance/circle/handover"
	"redhen/appliance/i18n"
	"redhen/board/panel"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// HandoverManager is how a box gets another keeper.
func (a *Appliance) HandoverManager() *handover.Manager { return a.handover }

func (a *Appliance) openHandover() {
	if a.keyless { // it signs nothing, and nobody hears it
		return
	}
	a.handover = handover.New(handover.Config{
		Key: a.key, StateFile: filepath.Join(a.cfg.Dir, statedir.HandoverFile), Node: a.node, Circle: a.circle, Accounts: a.accounts,
		Now: a.node.AgreedTime, InheritanceDelay: a.cfg.InheritanceDelay, Logger: a.log,
	})
}

// recordUserActivity hears that a person has shown themselves at a door.
func (a *Appliance) recordUserActivity(id ident.AccountID) {
	if a.handover != nil {
		a.handover.RecordSignOfLife(id)
	}
}

// showKeyRecoveryCode shows the code by which the keeper gets their word back, unless the screen has another.
// About does not have it: that is told to whoever knows the keeper's password.
func (a *Appliance) showKeyRecoveryCode(tr *i18n.Translator, s *panel.ScreenContent) {
	if a.handover == nil || s.ClaimCode.Value != "" {
		return
	}
	if s.ClaimCode.Value = a.handover.PresenceCode(); s.ClaimCode.Value != "" {
		state, _ := a.handover.State() // the code is shown without the name
		k, _ := state.FindKeeper(a.ownRosterEntry().Keeper)
		s.StatusText += " " + tr.Translate("torch.screen", "name", k.Name)
	}
}
