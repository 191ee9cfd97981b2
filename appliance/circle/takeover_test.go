package circle

import (
	"strings"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode"
)

func TestTakeOver_RequiresKeeperOfThisBox(t *testing.T) {
	w, ctx := newEnvWithCircle(t), t.Context()
	oak := w.admitBox("Oak Street", "oak", "ben")
	ash := w.admitBox("Ash Way", "ash", "cleo")
	pw := passwordFor("anna")
	w.wantErrorCode("a house that there is not", w.TakeOver(ctx, []string{"Elm Road"}, "anna", pw), "no-house")
	w.wantErrorCode("this house", w.TakeOver(ctx, []string{"Oak Street", "Mill Lane"}, "anna", pw), "own-house")
	w.wantErrorCode("another keeper", w.TakeOver(ctx, []string{"Oak Street"}, "ben", passwordFor("ben")), "not-keeper")
	w.wantErrorCode("a wrong password", w.TakeOver(ctx, []string{"Oak Street"}, "anna", "wrong"), "wrong-password")
	w.node.TakeoverErr = raftnode.ErrBoxStillOnline
	w.wantErrorCode("a house that answers", w.TakeOver(ctx, []string{"Oak Street"}, "anna", pw), "not-lost")
	w.node.TakeoverErr = raftnode.ErrQuorumRemains
	w.wantErrorCode("enough are left", w.TakeOver(ctx, []string{"Oak Street"}, "anna", pw), "enough-left")
	w.node.TakeoverErr = &raftnode.TakeoverBlockedError{Box: ash}
	err := w.TakeOver(ctx, []string{"Oak Street"}, "anna", pw)
	w.wantErrorCode("another house is away", err, "other-box-away")
	if want := "ash at Ash Way is offline"; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	w.node.TakeoverErr = &raftnode.TakeoverBlockedError{Box: ash, IsAhead: true}
	w.wantErrorCode("another house has more", w.TakeOver(ctx, []string{"Oak Street"}, "anna", pw), "other-box-first")
	if w.Roster().Era() != 0 {
		t.Fatal("something has begun")
	}
	w.node.TakeoverErr = nil
	if err := w.TakeOver(ctx, []string{"Oak Street", "Ash Way"}, "anna", pw); err != nil {
		t.Fatal(err)
	}
	if r := w.Roster(); r.Era() != 1 || r.IsActive(oak) || r.IsActive(ash) || !r.IsActive(w.key.BoxID()) {
		t.Errorf("era %d, members %v", r.Era(), r.ActiveBoxes())
	}
	if b, _ := w.Roster().Box(oak); b.Status != roster.StatusLost {
		t.Errorf("the box of the lost house is %v", b.Status)
	}
	if p, _ := w.placement(ident.CircleShard); len(p.Replicas) != 1 || p.Era != 1 {
		t.Errorf("placement %+v", p)
	}
}
