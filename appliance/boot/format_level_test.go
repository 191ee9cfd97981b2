package boot

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"

	"redhen/appliance/system/release"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/slot"
)

// A newly installed release may still be rolled back until it is confirmed. Until then, a box must
// not advertise that release's data format version (format level) when it joins or rejoins a
// circle.
func TestFormatLevel_NotAdvertisedWhileOnTrial(t *testing.T) {
	card := newBootPartition(t)
	if err := slot.NewUEFILoader(card, layout.SlotA).ScheduleTrial("0.2", "root=b"); err != nil {
		t.Fatal(err)
	}
	simulateTrialBoot(t, card)
	b, loader := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10), slot.NewUEFILoader(card, layout.SlotB)
	m := release.New(release.Config{UpdaterConfig: &update.Config{InstallTarget: update.SDCardInstallTarget{Loader: loader}}, Dir: t.TempDir(), Logger: b.log})
	m.AttachComponents(release.BoxComponents{Circle: b.core.Circle, P2PHost: b.core.Host})
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := m.Hooks().SupportedFormatLevel(cancelledCtx); !errors.Is(err, context.Canceled) || m.GuaranteedFormatLevel() != 1 {
		t.Errorf("on trial: level %d, %v", m.GuaranteedFormatLevel(), err)
	}
	if err := loader.ConfirmRunningRelease(); err != nil {
		t.Fatal(err)
	}
	if got, err := m.Hooks().SupportedFormatLevel(cancelledCtx); got != layout.FormatLevel || m.GuaranteedFormatLevel() != layout.FormatLevel {
		t.Errorf("confirmed: levels %d and %d, %v", got, m.GuaranteedFormatLevel(), err)
	}
	b.stop(t)
}

// A box can join like any other if it was started without its boot loader, or if its SD card has
// lost the boot loader's files.
func TestFormatLevel_AdvertisedWhenSlotsUnreadable(t *testing.T) {
	m := release.New(release.Config{UpdaterConfig: &update.Config{InstallTarget: unreadableSlotsSystem{}}, Dir: t.TempDir()})
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := m.Hooks().SupportedFormatLevel(cancelledCtx); got != layout.FormatLevel {
		t.Errorf("level %d, %v", got, err)
	}
}

type unreadableSlotsSystem struct{ update.InstallTarget }

func (unreadableSlotsSystem) OnTrial() (bool, error) { return false, errors.New("no such file") }

// pipeStream is a stream that does not support half-closing.
type pipeStream struct{ net.Conn }

func (p pipeStream) CloseWrite() error { return nil }
func (p pipeStream) Reset() error      { return p.Close() }

// A box that was prepared for a friend downloads the release of the box that invited it. If that
// release fails and is rolled back, the box must not download it again and again.
func TestGift_DoesNotRefetchFailedRelease(t *testing.T) {
	dir, card := t.TempDir(), newBootPartition(t)
	giver := startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	if _, err := giver.core.Release.Updater.Install(t.Context(), bytes.NewReader(buildUpdateFile(t, 11))); err != nil {
		t.Fatal(err)
	}
	giver.waitForRestart(t)
	simulateTrialBoot(t, card)
	giver = startBoxFromSlot(t, dir, card, layout.SlotB, 11)
	waitUntil(t, "the giver hands it on", func() bool { _, ok := giver.core.Release.Updater.CurrentReleaseOffer(); return ok })
	fetchRelease := func(b *testBox) error {
		here, there := net.Pipe()
		go giver.core.Release.Hooks().SendRelease(pipeStream{there}) // ends when the pipe does
		return b.core.Release.Hooks().ReceiveRelease(t.Context(), pipeStream{here})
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
