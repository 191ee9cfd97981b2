package circle

import (
	"context"

	"redhen/provision/p2p"
	"redhen/provision/pair"
)

// Program is what joining and inviting need of the redhen that runs. The zero value reads
// level 1, and neither takes releases nor hands them on.
type Program struct {
	// SupportedLevel returns its level of formats, once it is sure to stay.
	SupportedLevel func(context.Context) (uint64, error)
	// ReceiveRelease and Give are the two ends at which a gift gets the release of its giver.
	ReceiveRelease func(context.Context, p2p.Stream) error
	SendRelease    func(p2p.Stream) error
}

// joinWithLevel asks to be let in, with the level that this box reads.
func (c *Circle) joinWithLevel(ctx context.Context, j pair.Joiner) (w pair.Welcome, err error) {
	if supportedLevel := c.cfg.Program.SupportedLevel; supportedLevel != nil {
		if j.FormatLevel, err = supportedLevel(ctx); err != nil {
			return w, err
		}
	}
	return pair.Join(ctx, j)
}

// formatLevel is that of the circle, as far as this box knows.
func (c *Circle) formatLevel() uint64 {
	agreed, _, _ := c.FormatLevels() // where it is not known, the circle refuses who is too old
	return max(agreed, 1)
}
