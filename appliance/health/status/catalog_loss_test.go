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

func TestCatalogLoss_NamesFilesOnlyToOwner(t *testing.T) {
	for _, tr := range i18n.Languages() {
		for _, space := range []ident.ShardID{ident.CircleShard, 7} {
			for _, paths := range [][]string{nil, {"tax/2020.pdf"}} {
				loss := circlestate.DataLossEvent{Space: space, RenumberedFilesEvent: circlestate.RenumberedFilesEvent{Paths: paths}}
				if line, ok := DescribeEvent(tr, *loss.ToEvent(), time.Now()); !ok || line.DataLossText == "" || strings.Contains(line.Description, "2020") != (paths != nil) {
					t.Errorf("%+v: %+v", loss, line)
				}
			}
		}
		records := []raftnode.QuarantinedJournal{{Space: 7, File: "7.loss", LostFileNames: []string{"mine.txt"}}, {Space: 8, File: "8.loss", LostFileNames: []string{"hers.txt"}}}
		got := DescribeQuarantined(tr, records, func(id ident.ShardID) bool { return id == 7 })
		if !strings.HasPrefix(got, tr.Translate("loss.text")) || !strings.Contains(got, "mine.txt") || strings.Contains(got, "hers.txt") {
			t.Error(got)
		}
	}
}
