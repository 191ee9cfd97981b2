package circlestate

import "testing"

func TestBranchCommands_MergeForkWithinEra(t *testing.T) {
	for name, tt := range map[string]struct{ addedInTarget, want string }{"one changed the account": {"", "n"}, "both did": {"e", "en"}} {
		t.Run(name, func(t *testing.T) {
			c, m := newCircleWithMembers(t, 2)
			add := func(d string) Command {
				return Command{AddAppPassword: &AddAppPassword{m[0].account, AppPassword{ID: d, Name: "Phone", PasswordRecord: []byte(d)}}}
			}
			c.applyExpect(Done, m[0], add("a"))
			c.applyExpect(Done, m[0], Command{LogEvent: &Event{Type: "together"}})
			branch := c.fork()
			c.index += 100 // command IDs are derived from the index
			c.applyExpect(Done, m[0], Command{LogEvent: &Event{Type: "apart"}})
			if tt.addedInTarget != "" {
				c.applyExpect(Done, m[0], add(tt.addedInTarget))
			}
			if !c.view().IsSuccessorOf(branch.view()) || branch.view().IsSuccessorOf(c.view()) {
				t.Error("a side that only lags is not seen to")
			}
			branch.applyExpect(Done, m[1], add("n"))
			branch.applyExpect(Done, m[1], Command{RemoveAppPassword: &RemoveAppPassword{m[0].account, "a"}})
			if c.view().IsSuccessorOf(branch.view()) {
				t.Error("not seen to have parted")
			}
			if c.mergeBranch(m[1], branch, false); c.appPasswordIDs(m[0]) != tt.want {
				t.Errorf("devices %q, want %q", c.appPasswordIDs(m[0]), tt.want)
			}
		})
	}
}
