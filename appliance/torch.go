package appliance

import (
	"path/filepath"

	"redhen/appliance/circle/handover"
	"redhen/appliance/i18n"
	"redhen/board/panel"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// Torch is how a box gets another keeper.
func (a *Appliance) Torch() *handover.Torch { return a.torch }

func (a *Appliance) openTorch() {
	if a.keyless { // it signs nothing, and nobody hears it
		return
	}
	a.torch = handover.New(handover.Config{
		Key: a.key, File: filepath.Join(a.cfg.Dir, statedir.Torch), Node: a.node, Circle: a.circle, Accounts: a.accounts,
		Date: a.node.Date, Wait: a.cfg.HeirWaits, Logger: a.log,
	})
}

// alive hears that a person has shown themselves at a door.
func (a *Appliance) alive(id ident.AccountID) {
	if a.torch != nil {
		a.torch.Alive(id)
	}
}

// keeperOnScreen shows the code by which the keeper gets their word back, unless the screen has another.
// About does not have it: that is told to whoever knows the keeper's password.
func (a *Appliance) keeperOnScreen(w *i18n.Words, s *panel.Screen) {
	if a.torch == nil || s.Code.Value != "" {
		return
	}
	if s.Code.Value = a.torch.Code(); s.Code.Value != "" {
		state, _ := a.torch.Look() // the code is shown without the name
		k, _ := state.Keeper(a.self().Keeper)
		s.State += " " + w.Say("torch.screen", "name", k.Name)
	}
}
