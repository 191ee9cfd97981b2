package web

import (
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

func TestEventLog_ShowsRenumberedFilesOnlyToOwner(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "oak", "ben", "Ben Miller")
	paths := slices.Repeat([]string{"Haus/Masse (2).txt", strings.Repeat("ß", 200)}, 8)
	w.mustCommit(circlestate.Command{LogEvent: circlestate.RenumberedFilesEvent{Owner: w.accountID("ben"), Paths: paths, OmittedCount: 1}.ToEvent()})
	body, _ := w.newLoggedInBrowser("ben").get("/circle")
	assertContains(t, body, "got a number: “Haus/Masse (2).txt”", "and 3 more")
	if body, _ = b.get("/circle"); strings.Contains(body, "Masse") {
		t.Error("the keeper reads it")
	}
}
