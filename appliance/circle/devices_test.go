package circle

import (
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

// opens reports whether a password is one of anna's.
func (w *world) opens(password string) bool {
	_, err := w.cfg.Accounts.CheckPassword(w.t.Context(), "anna", password)
	return err == nil
}

func TestAnAppThrowsOutItsLikeOnlyWhereThereIsNoRoom(t *testing.T) {
	w := founded(t)
	var passwords []string
	for i := range circlestate.MaxDevices + 1 {
		password, err := w.LetAppIn(t.Context(), "anna", "Pixel 8 (Android)")
		if err != nil {
			t.Fatal(err)
		}
		passwords = append(passwords, password)
		if got, want := w.opens(passwords[0]), i < circlestate.MaxDevices; got != want {
			t.Fatalf("after %d more, the first opens: %t", i, got)
		}
	}
	if !w.opens(passwords[1]) || !w.opens(passwords[circlestate.MaxDevices]) {
		t.Error("more than the oldest is gone")
	}
	_, err := w.LetAppIn(t.Context(), "anna", "DAVx5")
	w.wants("another app", err, "full")
}

func TestAnAppEndsItsOwnPasswordAlone(t *testing.T) {
	w := founded(t)
	mine, _ := w.LetAppIn(t.Context(), "anna", "DAVx5")
	other, _ := w.LetAppIn(t.Context(), "anna", "DAVx5")
	w.wants("the account's own", w.EndDevice(t.Context(), "anna", password("anna")), "missing")
	if err := w.EndDevice(t.Context(), "anna", other); err != nil || w.opens(other) || !w.opens(mine) {
		t.Errorf("ended: %v; it opens: %t, the other: %t", err, w.opens(other), w.opens(mine))
	}
}
