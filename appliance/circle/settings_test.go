package circle

import (
	"errors"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// TestUpdateBoxSettings_RequiresKeeperAndPreservesOthers checks that only the keeper can change the
// settings of a box, and that changing one setting preserves the others.
func TestUpdateBoxSettings_RequiresKeeperAndPreservesOthers(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	anna, err := w.Account("anna")
	if err != nil {
		t.Fatal(err)
	}
	mia, err := w.AddAccount(ctx, anna.ID, testUser("mia"))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.UpdateBoxSettings(ctx, anna.ID, func(s *circlestate.BoxSettings) { s.CircleQuota = 5e11 }); err != nil {
		t.Fatal(err)
	}
	if err := w.UpdateBoxSettings(ctx, anna.ID, func(s *circlestate.BoxSettings) { s.RefusedAccounts = append(s.RefusedAccounts, mia.ID) }); err != nil {
		t.Fatal(err)
	}
	w.wantErrorCode("by somebody without a box", w.UpdateBoxSettings(ctx, mia.ID, func(s *circlestate.BoxSettings) { s.CircleQuota = 1 }), "not-keeper")
	w.wantErrorCode("by nobody", w.UpdateBoxSettings(ctx, "", func(s *circlestate.BoxSettings) { s.CircleQuota = 1 }), "not-keeper")
	got, err := w.BoxSettings()
	if err != nil || got.CircleQuota != 5e11 || !slices.Equal(got.RefusedAccounts, []ident.AccountID{mia.ID}) {
		t.Errorf("%+v, %v", got, err)
	}
	w.node.CommandErr = raftnode.ErrPartitioned
	w.wantErrorCode("apart", w.UpdateBoxSettings(ctx, anna.ID, func(*circlestate.BoxSettings) {}), "apart")
}

func TestWantedCopies_GetAndSet(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	if n, err := w.WantedCopies("anna"); err != nil || n != 3 {
		t.Errorf("%d copies, %v", n, err)
	}
	if err := w.SetWantedCopies(ctx, "anna", 5); err != nil {
		t.Fatal(err)
	}
	if n, err := w.WantedCopies("anna"); err != nil || n != 5 {
		t.Errorf("%d copies, %v", n, err)
	}
	if err := w.SetWantedCopies(ctx, "anna", circlestate.MaxCopies+1); err == nil {
		t.Error("more than there may be")
	}
	w.wantErrorCode("of nobody", w.SetWantedCopies(ctx, "nobody", 2), "no-account")
}

// A box reports its format level. An update acquires the circle's update lock and releases it.
func TestBoxSettings_RecordFormatLevelAndUpdateLock(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	if err := w.ReportFormatLevel(ctx, 3); err != nil {
		t.Fatal(err)
	}
	if agreed, reported, err := w.FormatLevels(); err != nil || agreed != 3 || reported != 3 {
		t.Errorf("agreed %d, told %d, %v", agreed, reported, err)
	}
	if err := w.SetSoftwareUpdateLock(ctx, time.UnixMilli(15*60*1000)); err != nil {
		t.Fatal(err)
	}
	if got, err := w.BoxSettings(); err != nil || got.UpdatingUntil == 0 || got.SupportedLevel != 3 {
		t.Errorf("%+v, %v", got, err)
	}
	if err := w.SetSoftwareUpdateLock(ctx, time.Time{}); err != nil {
		t.Fatal(err)
	}
	if got, err := w.BoxSettings(); err != nil || got.UpdatingUntil != 0 {
		t.Errorf("%+v, %v", got, err)
	}
}

// While one of two boxes restarts for an update, the other box cannot commit anything, but it must
// still report that the first box holds the update lock. It may proceed once the lock has expired,
// because the holder may be destroyed in the middle of its update and never release the lock.
func TestSetUpdateLock_WaitsForOtherBoxWithoutQuorum(t *testing.T) {
	w := newEnvWithCircle(t)
	oak := w.admitBox("Oak Street", "oak", "ben")
	w.now = time.UnixMilli(0) // matches the timestamps that the fake node gives to commands
	until := w.now.Add(30 * time.Minute)
	w.node.Proposer = oak
	if _, err := w.propose(t.Context(), circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{UpdatingUntil: until.UnixMilli()}}}); err != nil {
		t.Fatal(err)
	}
	w.node.Proposer, w.node.CommandErr = "", raftnode.ErrPartitioned
	if err := w.SetSoftwareUpdateLock(t.Context(), until); !errors.Is(err, ErrOtherBoxUpdating) {
		t.Errorf("while the other restarts: %v, want ErrOtherBoxUpdating", err)
	}
	w.now = until
	if err := w.SetSoftwareUpdateLock(t.Context(), until.Add(time.Minute)); err == nil || errors.Is(err, ErrOtherBoxUpdating) {
		t.Errorf("after its turn: %v, want that nobody can be asked", err)
	}
}
