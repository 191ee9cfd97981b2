package circlestate

import "redhen/provision/roster"

// PasswordOnlyAtHomeMinFormatLevel is the format level that [Account.PasswordOnlyAtHome] requires.
// One box that did not enforce the setting would defeat it.
const PasswordOnlyAtHomeMinFormatLevel = 4

// internetPasswordRef identifies the origin that names the box at which PasswordOnlyAtHome was
// turned off.
func (a Account) internetPasswordRef() CredentialRef {
	return CredentialRef{Kind: CredInternetPassword, ID: []byte(a.ID)}
}

// trackPasswordOnlyAtHome logs a change of the setting when the account a replaces old, and records
// the box that turns it off.
func (t *txn) trackPasswordOnlyAtHome(old, a Account) {
	if old.PasswordOnlyAtHome == a.PasswordOnlyAtHome {
		return
	}
	eventType := "home-password-off"
	if a.PasswordOnlyAtHome {
		eventType = "home-password-on"
		t.deleteOrigin(a.internetPasswordRef())
	} else if t.cmd.MergeCircle == nil {
		t.recordOrigin(a.internetPasswordRef())
	}
	box, _ := t.roster.Box(t.cmd.ProposerBox)
	house, _ := t.roster.House(box.House)
	t.logEvent(Event{Type: eventType, Attrs: map[string]string{"account": string(a.ID), "name": a.LoginName, "box": box.Name, "house": house.Name}})
}

// restorePasswordOnlyAtHome turns the setting on again if it was turned off at the stolen box,
// because the thief may have done that. It returns the account as it is afterwards.
func (t *txn) restorePasswordOnlyAtHome(a Account, stolen roster.Box, house string) Account {
	if o, _ := t.CredentialOrigin(a.internetPasswordRef()); o.Box == stolen.ID {
		a.PasswordOnlyAtHome = true
		t.putAccount(a)
		t.deleteOrigin(o.Ref)
		t.logEvent(Event{Type: "home-password-restored", Attrs: map[string]string{"account": string(a.ID), "name": a.LoginName, "box": stolen.Name, "house": house}})
	}
	return a
}
