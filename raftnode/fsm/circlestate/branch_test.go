package circlestate

import (
	"testing"

	"redhen/raftnode/storage/kv"
)

// fork returns a copy of the circle that does not see any later changes to c.
func (c *testCircle) fork() *testCircle {
	common := c.state
	c.state = kv.NewLayer(common)
	return &testCircle{t: c.t, machine: new(StateMachine), state: kv.NewLayer(common), index: c.index, now: c.now}
}

// mergeBranch merges branch, a diverged copy of the circle state, into c. The member by proposes
// merge commands until none are left. The autonomous argument tells whether branch had a quorum of
// its own and could commit changes.
func (c *testCircle) mergeBranch(by testMember, branch *testCircle, autonomous bool) {
	c.t.Helper()
	for range 6 {
		for _, cmd := range BranchMergeCommands(branch.view(), c.view(), by.boxID(), autonomous) {
			spec := cmd.CreateSpace
			if cmd.PutAccount != nil {
				spec = cmd.PutAccount.Space
			}
			if spec != nil {
				spec.Replicas = by.spaceSpec().Replicas
			}
			c.applyExpect(Done, by, cmd)
		}
	}
	if left := BranchMergeCommands(branch.view(), c.view(), by.boxID(), autonomous); len(left) > 0 {
		c.t.Errorf("%d commands are left after six rounds", len(left))
	}
}

func (c *testCircle) appPasswordIDs(m testMember) (ids string) {
	for _, d := range c.account(m.account).AppPasswords {
		ids += d.ID
	}
	return ids
}

// A diverged copy of the circle state (the branch) is merged back after a partition, during which
// app passwords were added and removed. An app password that the branch lacks counts as removed
// only if the branch committed changes on its own. Otherwise the branch may simply have missed the
// last changes before the partition.
func TestBranchCommands_MergeAppPasswords(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		autonomous, tookOver bool
		upToDate             bool // the diverged copy has everything committed before the partition
		added, removed       string
		want                 string
	}{
		{name: "only followed", want: "ae", upToDate: true},
		{name: "only followed, and missed the last", want: "ae"},
		{name: "voted alone", autonomous: true, upToDate: true, added: "n", removed: "a", want: "en"},
		{name: "took over", tookOver: true, upToDate: true, added: "n", removed: "a", want: "en"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, m := newCircleWithMembers(t, 2)
			add := func(d string) Command {
				return Command{AddAppPassword: &AddAppPassword{m[0].account, AppPassword{ID: d, Name: "Phone", PasswordRecord: []byte(d)}}}
			}
			branch := c.fork()
			c.applyExpect(Done, m[0], add("a"))
			if tt.upToDate {
				branch = c.fork()
			}
			if tt.tookOver {
				branch.applyExpect(Done, m[1], branch.takeoverCommand(m[1], 100, m[0]))
			}
			c.applyExpect(Done, m[0], c.takeoverCommand(m[0], 200, m[1]))
			c.applyExpect(Done, m[0], add("e"))
			branch.now = c.now
			if tt.added != "" {
				branch.applyExpect(Done, m[1], add(tt.added))
			}
			if tt.removed != "" {
				branch.applyExpect(Done, m[1], Command{RemoveAppPassword: &RemoveAppPassword{m[0].account, tt.removed}})
			}
			c.mergeBranch(m[0], branch, tt.autonomous)
			if got := c.appPasswordIDs(m[0]); got != tt.want {
				t.Errorf("devices %q, want %q", got, tt.want)
			}
		})
	}
}
