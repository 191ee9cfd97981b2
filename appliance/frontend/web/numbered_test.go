package web

import (
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

func TestOnlyTheOwnerReadsWhichNamesGotANumber(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "oak", "ben", "Ben Miller")
	paths := slices.Repeat([]string{"Haus/Masse (2).txt", strings.Repeat("ß", 200)}, 8)
	w.decide(circlestate.Command{Diary: circlestate.Numbered{Whose: w.idOf("ben"), Paths: paths, More: 1}.Entry()})
	body, _ := w.loggedIn("ben").get("/circle")
	has(t, body, "got a number: “Haus/Masse (2).txt”", "and 3 more")
	if body, _ = b.get("/circle"); strings.Contains(body, "Masse") {
		t.Error("the keeper reads it")
	}
}
