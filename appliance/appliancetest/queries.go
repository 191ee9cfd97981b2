package appliancetest

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// ReadCircleState returns what read finds in the circle state of box b.
func ReadCircleState[T any](t *testing.T, b *Box, read func(circlestate.View) T) (result T) {
	testkit.Must(t, b.RaftNode().ViewCircleState(func(v circlestate.View) error { result = read(v); return nil }))
	return result
}

// MustAccountID returns the ID of a user's account.
func MustAccountID(t *testing.T, b *Box, login string) ident.AccountID {
	a, err := b.Circle().Account(login)
	if err != nil {
		t.Fatal(err)
	}
	return a.ID
}

// SpaceRecord returns the record of a space in the circle state, or the zero value.
func SpaceRecord(t *testing.T, b *Box, id ident.ShardID) circlestate.Space {
	return ReadCircleState(t, b, func(v circlestate.View) circlestate.Space { s, _ := v.Space(id); return s })
}

// IsActiveMember reports whether the box with the given ID is an active member of the circle,
// according to the observer.
func IsActiveMember(t *testing.T, observer *Box, id ident.BoxID) (active bool) {
	err := observer.RaftNode().ViewCircleState(func(v circlestate.View) error {
		active = v.Roster().IsActive(id)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return active
}

// EventsOfKind returns the entries of the given kind in the event log of box b.
func EventsOfKind(t *testing.T, b *Box, kind string) (rows []circlestate.Event) {
	err := b.RaftNode().ViewCircleState(func(v circlestate.View) error {
		for _, e := range v.Events(circlestate.MaxEvents) {
			if e.Type == kind {
				rows = append(rows, e)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// ReportedFaults returns the faults in the status report of box b. If the box is in degraded mode,
// it returns the reason as the only fault.
func ReportedFaults(t *testing.T, b *Box) []status.Fault {
	if reason := b.DegradedReason(); !reason.IsZero() {
		return []status.Fault{{Code: status.FaultCode(reason.Code)}}
	}
	r, err := b.Core().Status.Report(t.Context())
	if err != nil {
		t.Fatalf("it says nothing: %v", err)
	}
	return r.Faults
}

// WantNewKeepers checks whom box b announces to a user as new keepers. Each has the form
// "LOGIN at HOUSE".
func WantNewKeepers(t *testing.T, b *Box, reader string, after time.Time, want ...string) {
	t.Helper()
	list, err := b.Core().Status.NewKeepers(MustAccountID(t, b, reader), after)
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

// Libp2pProtocols returns the libp2p protocols that a box serves. They exchange identities and
// addresses on a connection that the connection gater has admitted, relay subject to an access
// list, and punch holes through NATs.
func Libp2pProtocols() []string {
	return []string{
		"/ipfs/id/1.0.0", "/ipfs/id/push/1.0.0", "/ipfs/ping/1.0.0", "/libp2p/circuit/relay/0.2.0/hop",
		"/libp2p/circuit/relay/0.2.0/stop", "/libp2p/dcutr",
	}
}
