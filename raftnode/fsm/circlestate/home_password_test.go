package circlestate

import (
	"slices"
	"testing"

	"redhen/provision/roster"
)

func (s side) setPasswordOnlyAtHome(user string, values ...bool) {
	s.t.Helper()
	for _, isOn := range values {
		s.do(s.editUser(accountIDOf(user), func(a *Account) { a.PasswordOnlyAtHome = isOn }))
	}
}

func (s side) wantPasswordOnlyAtHome(when, user string, want bool) {
	s.t.Helper()
	if got := s.account(accountIDOf(user)).PasswordOnlyAtHome; got != want {
		s.t.Errorf("%s: the setting of %s is %v", when, user, got)
	}
}

func TestPasswordOnlyAtHome_NeedsLevelFour(t *testing.T) {
	s := newFullCircle(t, 3)
	s.applyExpect(CircleLevelTooLow, s.by, s.editUser(accountIDOf("a"), func(a *Account) { a.PasswordOnlyAtHome = true }))
	if bundle := (MergeBundle{Accounts: []Account{{PasswordOnlyAtHome: true}}}); !bundle.usesLevel4() {
		t.Error("a bundle of level 3 may carry the setting")
	}
}

func TestPasswordOnlyAtHome_SurvivesResetAndSplit(t *testing.T) {
	s := newFullCircle(t, 4)
	s.do(s.editUser(s.by.account, func(a *Account) { a.PasswordOnlyAtHome = true }))
	s.do(Command{ResetKeeperPassword: &ResetKeeperPassword{Account: s.by.account, IfVersion: s.account(s.by.account).ModifiedAtIndex, PasswordRecord: []byte("reset"), NewPublicKey: unrelatedPublicKey(), SealedKey: []byte("new")}})
	stayed, left := s.split(t)
	if !stayed.account(s.by.account).PasswordOnlyAtHome || !left.account(s.by.account).PasswordOnlyAtHome {
		t.Error("the setting is off")
	}
}

func TestPasswordOnlyAtHome_MergesOneSidedChangeOrStaysOn(t *testing.T) {
	base := newFullCircle(t, 4)
	for _, user := range []string{"a", "b", "c", "d"} {
		base.setPasswordOnlyAtHome(user, true)
	}
	for _, k := range mergeKinds {
		target, source := k.diverge(t, base)
		source.setPasswordOnlyAtHome("a", false)
		target.setPasswordOnlyAtHome("b", false)
		source.setPasswordOnlyAtHome("c", false)
		target.setPasswordOnlyAtHome("c", false, true)
		source.setPasswordOnlyAtHome("d", false, true)
		target.setPasswordOnlyAtHome("d", false)
		source.run("person f")
		source.setPasswordOnlyAtHome("f", true)
		k.merge(target, source)
		for user, want := range map[string]bool{"a": false, "b": false, "c": true, "d": true, "f": true} {
			target.wantPasswordOnlyAtHome(k.name, user, want)
		}
	}
}

// A circle with an older box cannot store the setting, and must still finish merging the branch.
func TestPasswordOnlyAtHome_IsNotMergedIntoLevelThree(t *testing.T) {
	target, source := takeOver(newFullCircle(t, 3), t, true)
	source.upgrade(4)
	source.run("person f")
	source.setPasswordOnlyAtHome("a", true)
	source.setPasswordOnlyAtHome("f", true)
	target.readmit(source.by)
	target.mergeBack(source)
	if !target.view().isActiveAccount(accountIDOf("f")) || target.view().FormatLevel() != 3 {
		t.Error("the new account was not merged at level 3")
	}
}

func TestTheft_RestoresPasswordOnlyAtHome(t *testing.T) {
	s := newFullCircle(t, 4)
	thief := side{s.testCircle, s.members[1], s.members}
	for _, user := range []string{"a", "b", "c", "e"} {
		s.setPasswordOnlyAtHome(user, true)
	}
	thief.do(Command{AddAppPassword: &AddAppPassword{accountIDOf("a"), AppPassword{ID: "thief"}}})
	for _, user := range []string{"a", "c", "e"} {
		thief.setPasswordOnlyAtHome(user, false)
	}
	s.setPasswordOnlyAtHome("b", false)
	s.setPasswordOnlyAtHome("c", true, false)
	s.run("leave e")
	body, _ := s.lostBoxChange(thief.by).RemoveBody()
	s.do(rosterCommand(roster.NewDeclareStolenChange(body, s.by.keeper)))
	for user, want := range map[string]bool{"a": true, "b": false, "c": false, "d": false, "e": false} {
		s.wantPasswordOnlyAtHome("after the theft", user, want)
	}
	if a := s.account(accountIDOf("a")); a.appPasswordIndex("thief") >= 0 {
		t.Error("the thief's app password is left")
	}
	var events []string
	for _, e := range s.view().Events(MaxEvents) {
		if e.Attrs["account"] == string(accountIDOf("a")) {
			events = append(events, e.Type)
		}
	}
	if want := []string{"home-password-restored", "home-password-off", "home-password-on", "account-added"}; !slices.Equal(events, want) {
		t.Errorf("events %q, want %q", events, want)
	}
}
