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
	w.mustCommit(circlestate.Command{LogEvent: circlestate.RenumberedFilesEvent{OwnerID: w.accountID("ben"), NewPaths: paths, OmittedCount: 1}.ToEvent()})
	w.newLoggedInBrowser("ben").Get("/circle/log").WantHTML("were numbered: “Haus/Masse (2).txt”", "@sites.page.more|n=3")
	b.Get("/circle/log").WantNo("Masse")
}
