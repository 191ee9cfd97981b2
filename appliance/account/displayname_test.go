package account

import (
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Users with the same name are distinguished by their login names. Other users do not need that.
func TestDisplayNames_AddLoginNameWhenAmbiguous(t *testing.T) {
	users := []circlestate.Account{
		{ID: "1", LoginName: "clara", FullName: "Clara Müller-Höß"}, {ID: "2", LoginName: "clara2", FullName: "clara Mueller Höss"},
		{ID: "3", LoginName: "ben", FullName: "Ben Carter"}, {ID: "4", LoginName: "ben2", FullName: "Ben Miller"},
		{ID: "5", LoginName: "dora"}, {ID: "6", LoginName: "d", FullName: "Dora"},
	}
	want := map[ident.AccountID]string{
		"1": "Clara Müller-Höß (clara)", "2": "clara Mueller Höss (clara2)", "3": "Ben Carter", "4": "Ben Miller", "5": "dora", "6": "Dora (d)",
	}
	got := DisplayNames(users)
	for id, name := range want {
		if got[id] != name {
			t.Errorf("%s: got %q, want %q", id, got[id], name)
		}
	}
}

func TestAccountsWithSimilarName(t *testing.T) {
	users := []circlestate.Account{{LoginName: "clara.muller-hoss", FullName: "Clara Müller-Höß"}, {LoginName: "ben", FullName: "Ben"}}
	for name, want := range map[string]int{
		"Clara Müller-Höß": 1, "clara": 1, "Clara Mueller": 1, "Clara Schmidt": 0, "Ben Carter": 1, "Benno": 0, "Dora": 0, "": 0, "🐔": 0,
	} {
		if got := AccountsWithSimilarName(users, name); len(got) != want {
			t.Errorf("%q: got %d, want %d", name, len(got), want)
		}
	}
}
