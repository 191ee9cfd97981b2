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
func TestFormatLevel_NotAdvertisedWhileOnTrial(t *testing.T) {
	card := newBootPartition(t)
	if err := slot.NewUEFILoader(card, layout.SlotA).ScheduleTrial("0.2", "root=b"); err != nil {
		t.Fatal(err)
	}
	simulateTrialBoot(t, card)
	b, loader := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10), slot.NewUEFILoader(card, layout.SlotB)
	a := &Appliance{circle: b.circle, updater: update.New(update.Config{System: update.CardSystem{Loader: loader}})}
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.waitForConfirmedLevel(cancelledCtx); !errors.Is(err, context.Canceled) || a.guaranteedFormatLevel() != 1 {
		t.Errorf("on trial: level %d, %v", a.guaranteedFormatLevel(), err)
	}
	if err := loader.Confirm(); err != nil {
		t.Fatal(err)
	}
	if got, err := a.waitForConfirmedLevel(cancelledCtx); got != layout.FormatLevel || a.guaranteedFormatLevel() != layout.FormatLevel {
		t.Errorf("confirmed: levels %d and %d, %v", got, a.guaranteedFormatLevel(), err)
	}
	b.stop(t)
}

// Rule: a box that was started past its loader, or whose card has lost the loader's files, joins like any other.
func TestFormatLevel_AdvertisedWhenSlotsUnreadable(t *testing.T) {
	a := &Appliance{updater: update.New(update.Config{System: unreadableSlotsSystem{}})}
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := a.waitForConfirmedLevel(cancelledCtx); got != layout.FormatLevel {
		t.Errorf("level %d, %v", got, err)
	}
}

type unreadableSlotsSystem struct{ update.System }

func (unreadableSlotsSystem) OnTrial() (bool, error) { return false, errors.New("no such file") }

// pipeStream is a stream without half-closing.
type pipeStream struct{ net.Conn }

func (p pipeStream) CloseWrite() error { return nil }
func (p pipeStream) Reset() error      { return p.Close() }

// Rule: a gift that went back from its giver's release does not take it again and again.
func TestGift_DoesNotRefetchFailedRelease(t *testing.T) {
	dir, card := t.TempDir(), newBootPartition(t)
	giver := startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	if _, err := giver.updater.Install(t.Context(), bytes.NewReader(buildUpdateFile(t, 11))); err != nil {
		t.Fatal(err)
	}
	giver.waitForRestart(t)
	simulateTrialBoot(t, card)
	giver = startBoxFromSlot(t, dir, card, layout.SlotB, 11)
	waitUntil(t, "the giver hands it on", func() bool { _, ok := giver.updater.CurrentOffer(); return ok })
	fetchRelease := func(b *testBox) error {
		here, there := net.Pipe()
		go giver.releaseHooks().SendRelease(pipeStream{there}) // ends with the pipe
		return b.releaseHooks().ReceiveRelease(t.Context(), pipeStream{here})
	}
	dir, card = t.TempDir(), newBootPartition(t)
	gift := startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	if err := fetchRelease(gift); err != nil {
		t.Fatal(err)
	}
	gift.waitForRestart(t)
	gift = startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	if fetchRelease(gift) == nil {
		t.Fatal("it was taken again")
	}
	gift.stop(t)
	giver.stop(t)
}
