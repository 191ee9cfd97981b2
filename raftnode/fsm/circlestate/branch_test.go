package circlestate

import (
	"testing"

	"redhen/raftnode/storage/kv"
)

// parts returns the circle as another side has it that hears nothing of this one any more.
func (c *circle) parts() *circle {
	common := c.state
	c.state = kv.NewLayer(common)
	return &circle{t: c.t, m: new(Machine), state: kv.NewLayer(common), index: c.index, now: c.now}
}

// merge brings what the branch knows to the circle, by one member, until nothing is left.
func (c *circle) merge(by member, branch *circle, alone bool) {
	c.t.Helper()
	for range 6 {
		for _, cmd := range Branch(branch.view(), c.view(), by.id(), alone) {
			made := cmd.CreateSpace
			if cmd.PutAccount != nil {
				made = cmd.PutAccount.Space
			}
			if made != nil {
				made.Replicas = by.space().Replicas
			}
			c.want(Done, by, cmd)
		}
	}
	if left := Branch(branch.view(), c.view(), by.id(), alone); len(left) > 0 {
		c.t.Errorf("%d commands are left after six rounds", len(left))
	}
}

func (c *circle) devices(m member) (ids string) {
	for _, d := range c.account(m.account).Devices {
		ids += d.ID
	}
	return ids
}

// One side adds one device password, and ends another. What the other side lacks, it ended only if it
// decided: it may not have heard of the last things before the line was cut.
func TestDevicesOfABranch(t *testing.T) {
	for _, tt := range []struct {
		name            string
		alone, tookOver bool
		hears           bool // of all that was decided before the line was cut
		added, ended    string
		want            string
	}{
		{name: "only followed", want: "ae", hears: true},
		{name: "only followed, and missed the last", want: "ae"},
		{name: "voted alone", alone: true, hears: true, added: "n", ended: "a", want: "en"},
		{name: "took over", tookOver: true, hears: true, added: "n", ended: "a", want: "en"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, m := founded(t, 2)
			add := func(d string) Command {
				return Command{AddDevice: &AddDevice{m[0].account, Device{ID: d, Name: "Phone", Record: []byte(d)}}}
			}
			branch := c.parts()
			c.want(Done, m[0], add("a"))
			if tt.hears {
				branch = c.parts()
			}
			if tt.tookOver {
				branch.want(Done, m[1], branch.takeover(m[1], 100, m[0]))
			}
			c.want(Done, m[0], c.takeover(m[0], 200, m[1]))
			c.want(Done, m[0], add("e"))
			branch.now = c.now
			if tt.added != "" {
				branch.want(Done, m[1], add(tt.added))
			}
			if tt.ended != "" {
				branch.want(Done, m[1], Command{RemoveDevice: &RemoveDevice{m[0].account, tt.ended}})
			}
			c.merge(m[0], branch, tt.alone)
			if got := c.devices(m[0]); got != tt.want {
				t.Errorf("devices %q, want %q", got, tt.want)
			}
		})
	}
}
