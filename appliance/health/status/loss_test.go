package status

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

func TestLossesAreNamedToTheirOwner(t *testing.T) {
	for _, w := range i18n.All() {
		for _, space := range []ident.ShardID{ident.CircleShard, 7} {
			for _, paths := range [][]string{nil, {"tax/2020.pdf"}} {
				row := circlestate.Loss{Space: space, Numbered: circlestate.Numbered{Paths: paths}}
				if line, ok := Tell(w, *row.Entry(), time.Now()); !ok || line.Lost == "" || strings.Contains(line.What, "2020") != (paths != nil) {
					t.Errorf("%+v: %+v", row, line)
				}
			}
		}
		notes := []raftnode.DamagedJournal{{Space: 7, File: "7.loss", Lost: []string{"mine.txt"}}, {Space: 8, File: "8.loss", Lost: []string{"hers.txt"}}}
		got := Unsent(w, notes, func(id ident.ShardID) bool { return id == 7 })
		if !strings.HasPrefix(got, w.Say("loss.text")) || !strings.Contains(got, "mine.txt") || strings.Contains(got, "hers.txt") {
			t.Error(got)
		}
	}
}
