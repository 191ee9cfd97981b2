package circlestate

import "testing"

func TestSidesThatPartedWithinAnEra(t *testing.T) {
	for name, tt := range map[string]struct{ theirs, want string }{"one changed the account": {"", "n"}, "both did": {"e", "en"}} {
		t.Run(name, func(t *testing.T) {
			c, m := founded(t, 2)
			add := func(d string) Command {
				return Command{AddDevice: &AddDevice{m[0].account, Device{ID: d, Name: "Phone", Record: []byte(d)}}}
			}
			c.want(Done, m[0], add("a"))
			c.want(Done, m[0], Command{Diary: &Entry{What: "together"}})
			branch := c.parts()
			c.index += 100 // IDs follow from it
			c.want(Done, m[0], Command{Diary: &Entry{What: "apart"}})
			if tt.theirs != "" {
				c.want(Done, m[0], add(tt.theirs))
			}
			if !c.view().Follows(branch.view()) || branch.view().Follows(c.view()) {
				t.Error("a side that only lags is not seen to")
			}
			branch.want(Done, m[1], add("n"))
			branch.want(Done, m[1], Command{RemoveDevice: &RemoveDevice{m[0].account, "a"}})
			if c.view().Follows(branch.view()) {
				t.Error("not seen to have parted")
			}
			if c.merge(m[1], branch, false); c.devices(m[0]) != tt.want {
				t.Errorf("devices %q, want %q", c.devices(m[0]), tt.want)
			}
		})
	}
}
