package circle

import (
	"context"

	"redhen/provision/p2p"
	"redhen/provision/pair"
)

// ReleaseHooks is what joining and inviting need to know about the running redhen release. The zero
// value reads format level 1 and neither receives nor sends releases.
type ReleaseHooks struct {
	// SupportedFormatLevel returns the format level that the release reads, once it is certain that the
	// release stays installed.
	SupportedFormatLevel func(context.Context) (uint64, error)
	// ReceiveRelease and SendRelease are the two ends of the stream over which a gift downloads the
	// release of its giver.
	ReceiveRelease func(context.Context, p2p.Stream) error
	SendRelease    func(p2p.Stream) error
}

// joinWithFormatLevel asks to be admitted and reports the format level that this box reads.
func (c *Circle) joinWithFormatLevel(ctx context.Context, j pair.Joiner) (w pair.Welcome, err error) {
	if supportedLevel := c.cfg.ReleaseHooks.SupportedFormatLevel; supportedLevel != nil {
		if j.FormatLevel, err = supportedLevel(ctx); err != nil {
			return w, err
		}
	}
	return pair.Join(ctx, j)
}

// formatLevel returns the format level of the circle, as far as this box knows it.
func (c *Circle) formatLevel() uint64 {
	agreed, _, _ := c.FormatLevels() // if the level is unknown, the circle still rejects a box that is too old
	return max(agreed, 1)
}
