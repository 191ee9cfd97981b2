//go:build long

package services_test

import (
	"testing"

	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// A merge can pair the data with a request to go back from the other history.
func TestGoBack_AppliesOnlyToTheDataForWhichItWasMade(t *testing.T) {
	withDataCircle(t, `,"volumes":["/data"],"stopped":true`, func(t *testing.T, e dataEnv) {
		goBackAndUpload := func(text string) circlestate.GoBack {
			before := e.upload("to=/data&name=db", "broken").Matches(`"before": ?"(\d+)"`)[0]
			e.api.Call("POST /v1/services/notes/rollback?snapshot="+before, "").WantStatus(200)
			request := testkit.Value(servicesOf(e.hill).ByName("notes")).Program.GoBack
			e.upload("to=/data&name=db", text).WantStatus(200)
			return request
		}
		e.upload("to=/data&name=db", "first").WantStatus(200)
		earlier := goBackAndUpload("second")
		last := goBackAndUpload("newest")
		pending := last
		pending.RequestID = "made in the other history"
		otherSnapshot, unknownSnapshot := pending, pending
		otherSnapshot.SnapshotTime++
		unknownSnapshot.Snapshot += 100
		for _, tc := range []struct {
			name    string
			request circlestate.GoBack
			want    string
		}{
			{"that is pending", pending, "second"},
			{"that a later one has followed", earlier, "newest"},
			{"for another snapshot with the same number", otherSnapshot, "newest"},
			{"for a snapshot that this history never had", unknownSnapshot, "newest"},
		} {
			e.change(func(p *circlestate.Program) { p.GoBack = tc.request })
			e.WaitSettled()
			if got := tarContents(t, e.exported("data.tar"))["data/db"]; got != tc.want {
				t.Errorf("with a request %s, the program continues with %q, want %q", tc.name, got, tc.want)
			}
		}
	})
}
