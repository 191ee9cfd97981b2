package circle

import (
	"context"

	"redhen/provision/p2p"
	"redhen/provision/pair"
)

// Program is what joining and inviting need of the redhen that runs. The zero value reads
// level 1, and neither takes releases nor hands them on.
type Program struct {
	// Reads returns its level of formats, once it is sure to stay.
	Reads func(context.Context) (uint64, error)
	// Take and Give are the two ends at which a gift gets the release of its giver.
	Take func(context.Context, p2p.Stream) error
	Give func(p2p.Stream) error
}

// join asks to be let in, with the level that this box reads.
func (c *Circle) join(ctx context.Context, j pair.Joiner) (w pair.Welcome, err error) {
	if reads := c.cfg.Program.Reads; reads != nil {
		if j.Reads, err = reads(ctx); err != nil {
			return w, err
		}
	}
	return pair.Join(ctx, j)
}

// level is that of the circle, as far as this box knows.
func (c *Circle) level() uint64 {
	agreed, _, _ := c.Formats() // where it is not known, the circle refuses who is too old
	return max(agreed, 1)
}
