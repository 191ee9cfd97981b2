package appliance

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"

	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/slot"
)

// Rule: a box does not join or come home on the word of a release that may still be given up.
func TestAReleaseOnTrialPromisesNoLevel(t *testing.T) {
	card := newCard(t)
	if err := slot.NewUEFI(card, layout.A).Try("0.2", "root=b"); err != nil {
		t.Fatal(err)
	}
	tryOnce(t, card)
	b, loader := runSlot(t, t.TempDir(), newCard(t), layout.A, 10), slot.NewUEFI(card, layout.B)
	a := &Appliance{circle: b.circle, updater: update.New(update.Config{System: update.Card{Loader: loader}})}
	ended, end := context.WithCancel(t.Context())
	end()
	if _, err := a.awaitReads(ended); !errors.Is(err, context.Canceled) || a.reads() != 1 {
		t.Errorf("on trial: level %d, %v", a.reads(), err)
	}
	if err := loader.Confirm(); err != nil {
		t.Fatal(err)
	}
	if got, err := a.awaitReads(ended); got != layout.Level || a.reads() != layout.Level {
		t.Errorf("confirmed: levels %d and %d, %v", got, a.reads(), err)
	}
	b.stop(t)
}

// Rule: a box that was started past its loader, or whose card has lost the loader's files, joins like any other.
func TestSlotsThatCannotBeReadKeepNobodyOut(t *testing.T) {
	a := &Appliance{updater: update.New(update.Config{System: unreadable{}})}
	ended, end := context.WithCancel(t.Context())
	end()
	if got, err := a.awaitReads(ended); got != layout.Level {
		t.Errorf("level %d, %v", got, err)
	}
}

type unreadable struct{ update.System }

func (unreadable) OnTrial() (bool, error) { return false, errors.New("no such file") }

// pipe is a stream without half-closing.
type pipe struct{ net.Conn }

func (p pipe) CloseWrite() error { return nil }
func (p pipe) Reset() error      { return p.Close() }

// Rule: a gift that went back from its giver's release does not take it again and again.
func TestAGiftLeavesAReleaseAloneThatFailed(t *testing.T) {
	dir, card := t.TempDir(), newCard(t)
	giver := runSlot(t, dir, card, layout.A, 10)
	if _, err := giver.updater.Install(t.Context(), bytes.NewReader(release(t, 11))); err != nil {
		t.Fatal(err)
	}
	giver.restarts(t)
	tryOnce(t, card)
	giver = runSlot(t, dir, card, layout.B, 11)
	awaits(t, "the giver hands it on", func() bool { _, ok := giver.updater.Offer(); return ok })
	take := func(b *box) error {
		here, there := net.Pipe()
		go giver.program().Give(pipe{there}) // ends with the pipe
		return b.program().Take(t.Context(), pipe{here})
	}
	dir, card = t.TempDir(), newCard(t)
	gift := runSlot(t, dir, card, layout.A, 10)
	if err := take(gift); err != nil {
		t.Fatal(err)
	}
	gift.restarts(t)
	gift = runSlot(t, dir, card, layout.A, 10)
	if take(gift) == nil {
		t.Fatal("it was taken again")
	}
	gift.stop(t)
	giver.stop(t)
}
