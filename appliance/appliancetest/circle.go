package appliancetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/pair"
)

// PasswordFor is that of the account of a login name.
func PasswordFor(login string) string { return login + " likes old hens" }

// UserFor is somebody with a login name.
func UserFor(login string) circle.UserDetails {
	return circle.UserDetails{Login: login, FullName: "The person " + login, Password: PasswordFor(login)}
}

// Location says what the box is called and where it stands.
func (b *Box) Location() circle.BoxLocation { return circle.BoxLocation{House: b.House, Box: b.Name} }

// CreateCircle begins a circle of this box.
func (b *Box) CreateCircle(name, keeper string) {
	b.env.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.Circle().Create(ctx, name, b.Location(), UserFor(keeper)); err != nil {
		b.env.T.Fatalf("%s founds: %v", b.Name, err)
	}
	b.KeeperLogin = keeper
}

// CreateTicket makes a ticket and returns its text.
func (b *Box) CreateTicket() string {
	b.env.T.Helper()
	t, err := b.Circle().InviteBox(0)
	if err != nil {
		b.env.T.Fatalf("%s invites: %v", b.Name, err)
	}
	return t.Text()
}

// JoinAttempt is a box that asks to join.
type JoinAttempt struct {
	box    *Box
	result chan error
	cancel context.CancelFunc

	mu           sync.Mutex
	lastProgress pair.JoinProgress
}

// StartJoin begins to join with a ticket.
func (b *Box) StartJoin(ticket, keeper string) *JoinAttempt {
	return b.StartJoinAs(ticket, b.Location(), UserFor(keeper))
}

// StartJoinAs begins to join under names of one's choice.
func (b *Box) StartJoinAs(ticket string, place circle.BoxLocation, keeper circle.UserDetails) *JoinAttempt {
	ctx, cancel := context.WithCancel(context.Background())
	a := &JoinAttempt{box: b, result: make(chan error, 1), cancel: cancel}
	b.env.T.Cleanup(cancel)
	join := b.Circle().Join
	go func() { a.result <- join(ctx, ticket, place, keeper, a.recordProgress) }()
	return a
}

func (a *JoinAttempt) recordProgress(p pair.JoinProgress) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastProgress = p
}

// Progress is what the joiner's page shows now.
func (a *JoinAttempt) Progress() pair.JoinProgress {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lastProgress
}

// WaitForResult waits for the end of asking, two minutes at most.
func (a *JoinAttempt) WaitForResult() error {
	a.box.env.T.Helper()
	select {
	case err := <-a.result:
		a.cancel()
		return err
	case <-time.After(2 * time.Minute):
		a.cancel()
		a.box.env.T.Fatalf("%s: no answer: %v; %+v", a.box.Name, <-a.result, a.Progress())
		return nil
	}
}

// Cancel gives up asking.
func (a *JoinAttempt) Cancel() error {
	a.cancel()
	return <-a.result
}

// WaitUntilPending waits until the box waits at the inviter, with the same words on both sides.
func (a *JoinAttempt) WaitUntilPending(inviter *Box) {
	a.box.env.T.Helper()
	var joinerWords, inviterWords []pair.VerificationWord
	id := a.box.ID()
	a.box.env.WaitUntil(a.box.Name+" waits at "+inviter.Name, 2*time.Minute, func() bool {
		for _, p := range inviter.Circle().Inviter().PendingJoins() {
			if p.Box == id {
				joinerWords, inviterWords = a.Progress().VerificationWords, p.VerificationWords
			}
		}
		return len(joinerWords) > 0
	})
	if len(inviterWords) != 4 || !slices.Equal(joinerWords, inviterWords) {
		a.box.env.T.Errorf("the joiner shows %v, the inviter %v", joinerWords, inviterWords)
	}
}

// Join brings the box into the inviter's circle, by the text of a ticket and after
// the words were compared. It returns when the circle is known here.
func (b *Box) Join(inviter *Box, keeper string) {
	b.env.T.Helper()
	b.JoinAs(inviter, b.Location(), keeper)
}

// JoinAs is Join at a place of one's choice.
func (b *Box) JoinAs(inviter *Box, place circle.BoxLocation, keeper string) {
	b.env.T.Helper()
	a := b.StartJoinAs(inviter.CreateTicket(), place, UserFor(keeper))
	a.WaitUntilPending(inviter)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := inviter.Circle().Inviter().Approve(ctx, b.ID()); err != nil {
		b.env.T.Fatalf("%s approves %s: %v", inviter.Name, b.Name, err)
	}
	if err := a.WaitForResult(); err != nil {
		b.env.T.Fatalf("%s joins: %v", b.Name, err)
	}
	b.KeeperLogin = keeper
	b.env.WaitUntil(b.Name+" knows its circle", time.Minute, func() bool { return b.BoxInfo().Claimed })
}

// AddAccount makes an account without a box.
func (b *Box) AddAccount(login string) {
	b.env.T.Helper()
	keeper, err := b.Circle().Account(b.KeeperLogin)
	if err != nil {
		b.env.T.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := b.Circle().AddAccount(ctx, keeper.ID, UserFor(login)); err != nil {
		b.env.T.Fatalf("%s adds %s: %v", b.Name, login, err)
	}
}
