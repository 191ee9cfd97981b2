package account

import (
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Users with the same name are distinguished by their login names. Other users do not need that.
func TestDisplayNames_AddLoginNameWhenAmbiguous(t *testing.T) {
	users := []circlestate.Account{
		{ID: "1", Name: "clara", FullName: "Clara Müller-Höß"}, {ID: "2", Name: "clara2", FullName: "clara Mueller Höss"},
		{ID: "3", Name: "ben", FullName: "Ben Carter"}, {ID: "4", Name: "ben2", FullName: "Ben Miller"},
		{ID: "5", Name: "dora"}, {ID: "6", Name: "d", FullName: "Dora"},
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
	users := []circlestate.Account{{Name: "clara.muller-hoss", FullName: "Clara Müller-Höß"}, {Name: "ben", FullName: "Ben"}}
	for name, want := range map[string]int{
		"Clara Müller-Höß": 1, "clara": 1, "Clara Mueller": 1, "Clara Schmidt": 0, "Ben Carter": 1, "Benno": 0, "Dora": 0, "": 0, "🐔": 0,
	} {
		if got := AccountsWithSimilarName(users, name); len(got) != want {
			t.Errorf("%q: got %d, want %d", name, len(got), want)
		}
	}
}
