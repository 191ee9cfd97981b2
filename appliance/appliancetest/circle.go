package appliancetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/pair"
)

// PasswordFor returns the password that tests use for the given login name.
func PasswordFor(login string) string { return login + " likes old hens" }

// UserFor returns the details of a test user with the given login name.
func UserFor(login string) circle.UserDetails {
	return circle.UserDetails{LoginName: login, FullName: "The person " + login, Password: PasswordFor(login)}
}

// Location returns the names of the box and of its house.
func (b *Box) Location() circle.BoxLocation {
	return circle.BoxLocation{HouseName: b.HouseName, BoxName: b.Name}
}

// CreateCircle creates a new circle with this box as its only member. The argument keeper is the
// login name of the box's keeper.
func (b *Box) CreateCircle(name, keeper string) {
	b.env.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.Circle().Create(ctx, name, b.Location(), UserFor(keeper)); err != nil {
		b.env.T.Fatalf("%s founds: %v", b.Name, err)
	}
	if got, want := b.RaftNode().CircleFormatLevel(), b.BoxInfo().MaxFormatLevel; got != want {
		b.env.T.Fatalf("%s created a circle at format level %d, want %d", b.Name, got, want)
	}
	b.KeeperLogin = keeper
}

// CreateTicket creates a ticket with which another box can join the circle, and returns its text.
func (b *Box) CreateTicket() string {
	b.env.T.Helper()
	t, err := b.Circle().InviteBox(0)
	if err != nil {
		b.env.T.Fatalf("%s invites: %v", b.Name, err)
	}
	return t.Text()
}

// JoinAttempt is a request of a box to join a circle, which runs in the background.
type JoinAttempt struct {
	box    *Box
	result chan error
	cancel context.CancelFunc

	mu           sync.Mutex
	lastProgress pair.JoinProgress
}

// StartJoin starts to join this box to a circle, and returns at once. The ticket is an invitation
// from CreateTicket, and keeper is the login name of this box's keeper.
func (b *Box) StartJoin(ticket, keeper string) *JoinAttempt {
	return b.StartJoinAs(ticket, b.Location(), UserFor(keeper))
}

// StartJoinAs is like StartJoin, but lets the caller choose the box name, the house name and the
// keeper's details.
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

// Progress returns the progress that the web UI of the joining box currently shows.
func (a *JoinAttempt) Progress() pair.JoinProgress {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lastProgress
}

// WaitForResult waits for the attempt to finish and returns its result. It stops the test after two
// minutes.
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

// Cancel aborts the attempt and returns its result.
func (a *JoinAttempt) Cancel() error {
	a.cancel()
	return <-a.result
}

// WaitUntilPending waits until the inviter lists the box as waiting for approval. It then checks
// that both boxes show the same verification words.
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

// Join adds the box to the inviter's circle. It creates a ticket, compares the verification words
// and approves the request. It returns once this box has the circle state.
func (b *Box) Join(inviter *Box, keeper string) {
	b.env.T.Helper()
	b.JoinAs(inviter, b.Location(), keeper)
}

// JoinAs is like Join, but lets the caller choose the names of the box and of its house.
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
	b.env.WaitUntil(b.Name+" knows its circle", time.Minute, func() bool { return b.BoxInfo().IsClaimed })
}

// WaitSettled does what "redhen wait" does: it returns when the box has everything that the circle
// committed before the call. It stops the test after five minutes.
func (b *Box) WaitSettled() {
	b.env.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := b.RaftNode().WaitSettled(ctx, b.BoxInfo().MaxFormatLevel); err != nil {
		b.env.T.Fatalf("wait for %s: %v", b.Name, err)
	}
}

// WaitSettled waits until all running boxes of the circle are up to date and at the newest format
// level. It visits each box twice, because a later box may commit a change that an earlier one lacks.
func (e *Env) WaitSettled() {
	e.T.Helper()
	for _, b := range slices.Repeat(e.runningCircleBoxes(), 2) {
		b.WaitSettled()
	}
}

// AddAccount creates an account for a user who keeps no box.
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
