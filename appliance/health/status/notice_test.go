package status

import (
	"testing"
	"time"
)

func TestNoticesAreWhatMustNotWait(t *testing.T) {
	r := Report{Time: time.Unix(1_700_000_000, 0)}
	ago := func(days time.Duration) time.Time { return r.Time.Add(-days * 24 * time.Hour) }
	for _, c := range []struct {
		fault Fault
		want  int
	}{
		{Fault{Code: CodeHouseAway, Weight: Note, Since: ago(1).Add(time.Minute)}, 0},
		{Fault{Code: CodeHouseAway, Weight: Note, Since: ago(1)}, 1},
		{Fault{Code: CodeHouseAway, Weight: Care, Since: ago(1)}, 1}, // somebody's files are in one house
		{Fault{Code: CodeDiskErrors, Weight: Note}, 1},
		{Fault{Code: CodeDiskWorn, Weight: Care}, 1},
		{Fault{Code: CodeMended, Weight: Note}, 0},
	} {
		if got := r.Notices([]Fault{c.fault}); len(got) != c.want {
			t.Errorf("%+v: %d notices, want %d", c.fault, len(got), c.want)
		}
	}
	away := Fault{Code: CodeHouseAway, Since: ago(8), What: "Away since Monday.", Lost: "Nothing is lost.", Do: "Ask."}
	later := away
	later.What = "Away for nine days."
	two := r.Notices([]Fault{away, away})
	if two[0].Key == two[1].Key || two[0].Key != r.Notices([]Fault{later})[0].Key || two[0].Text != "Nothing is lost. Ask." {
		t.Errorf("%+v", two)
	}
}
