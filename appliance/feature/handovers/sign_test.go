//go:build !race || long

package handovers_test

import (
	"net/http"
	"slices"
	"testing"

	"redhen/provision/pair"
)

func TestHandover_TransfersBoxToNewKeeper(t *testing.T) {
	runInCircle(t, 2, func(t *testing.T, w *testEnv) {
		ada, bert, zoe := w.logIn("ada", w.oak), w.logIn("bert", w.oak), w.logIn("zoe", w.mill)
		oak := string(w.oak.ID())
		bert.open("/keepers/hand").wantText("@torch.no.not-yours")
		bert.post("/keepers/hand", "box", oak, "taker", "zoe", "password", bert.password).wantText("@torch.no.not-yours")

		ada.open("/box").clickLink("@torch.hand").wantText("@torch.hand.new")
		ada.submit("@torch.hand", "taker", "zoe", "password", "not hers at all").wantNoText("@torch.signed", "@signs.signed")
		ada.submitWithPassword("@torch.hand").wantText("@need.taker")
		ada.submitWithPassword("@torch.hand", "taker", "zoe").wantText("zoe can now log in on any box to accept")
		ada.post("/keepers/hand", "box", oak, "taker", "bert", "password", ada.password).wantText("already been offered to zoe")
		bert.post("/keepers/matter", "which", w.pendingTransferID(w.oak), "password", bert.password).wantText("@torch.no.not-asked")
		bert.post("/keepers/end", "which", w.pendingTransferID(w.oak)).wantText("@torch.no.not-asked")

		// Either user can cancel the offer, even while the other has the form open.
		zoe.open("/").wantText("@torch.head.hand.to|from=ada|place=oak at Oak Street").clickLink("Review")
		ada.open("/").clickLink("View").submit("Withdraw").wantText("@torch.done.end")
		zoe.submitWithPassword("@torch.yes.take").wantText("@torch.no.over")
		ada.open("/keepers").clickLink("@torch.hand").submitWithPassword("@torch.hand", "taker", "zoe")
		zoe.open("/").clickLink("Review").submit("Decline")
		ada.open("/").wantNoText("@torch.head.hand.from")

		// Before ada hands her box over to zoe, she creates a password reset link and an invitation
		// ticket, and refuses to store a user's files. The handover must undo all three.
		link := ada.createResetLink("bert")
		w.oak.CreateTicket()
		ada.open("/box").submit("Save", "hold", "bert")
		ada.moveTo(w.mill).open("/keepers").clickLink("@torch.hand").submitWithPassword("@torch.hand", "taker", "zoe")
		zoe.open("/").clickLink("Review").submitWithPassword("@torch.yes.take").wantText("@torch.done.take|place=oak at Oak Street")

		zoe.moveTo(w.oak).open("/box").wantText("@torch.hand").open("/circle").wantText("Invite someone").open("/circle/log").wantText("@diary.box-handed-on|place=oak at Oak Street|keeper=zoe")
		ada.moveTo(w.oak).open("/box").wantText("@box.not-yours").open("/invite/person").wantText("Ask a keeper")
		w.anonymousUser(w.mill).open(link).wantText("@code.maker")
		if settings, err := w.oak.Circle().BoxSettings(); err != nil || len(settings.RefusedAccounts) > 0 {
			t.Errorf("the box refuses %v: %v", settings.RefusedAccounts, err)
		}
		if slices.ContainsFunc(w.oak.Circle().Inviter().Tickets(), func(i pair.IssuedTicket) bool { return i.State == pair.TicketOpen }) {
			t.Error("an invite of the old keeper is open")
		}
		for p, want := range map[*browserUser]int{ada: http.StatusForbidden, zoe: http.StatusOK} {
			if got := p.sendWithBasicAuth("GET", "/v1/box"); got != want {
				t.Errorf("%s at the door for the keeper's programs: got %d, want %d", p.login, got, want)
			}
		}

		// A keeper with two boxes counts as one signer.
		zoe.open("/keepers/hand").submitWithPassword("@torch.hand", "taker", "bert")
		bert.open("/").clickLink("Review").submitWithPassword("@torch.yes.take")
		if s, err := handoverManagerOf(w.oak).State(); err != nil || len(s.Keepers) != 1 || len(s.Keepers[0].Boxes) != 2 {
			t.Errorf("got %+v, %v", s.Keepers, err)
		}
	})
}
