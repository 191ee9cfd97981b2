package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// wantNewKeepers checks whom box b announces to a user as new keepers. Each has the form
// "LOGIN at HOUSE".
func wantNewKeepers(t *testing.T, b *appliancetest.Box, reader string, after time.Time, want ...string) {
	t.Helper()
	list, err := b.Core().Status.NewKeepers(mustAccountID(t, b, reader), after)
	testkit.Must(t, err)
	accounts, err := b.Circle().Accounts()
	testkit.Must(t, err)
	var got []string
	for _, k := range list {
		i := slices.IndexFunc(accounts, func(a circlestate.Account) bool { return a.ID == k.Account })
		got = append(got, accounts[i].LoginName+" at "+k.House)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the new keepers for %s are %q, want %q", reader, got, want)
	}
}
