package circle

import (
	"context"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
)

// ReleaseHooks is what joining and inviting need to know about the running software release. The
// zero value describes a release that reads only data format level 1, and that neither receives nor
// sends software updates.
type ReleaseHooks struct {
	// SupportedFormatLevel returns the format level (data format version) that the running release
	// reads. It blocks until it is certain that the release will not be rolled back.
	SupportedFormatLevel func(context.Context) (uint64, error)
	// ReceiveRelease and SendRelease are the two ends of the stream over which a box that was
	// prepared for a friend downloads the software release of the box that invited it.
	ReceiveRelease func(context.Context, p2papi.Stream) error
	SendRelease    func(p2papi.Stream) error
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

// raiseNewCircleLevel moves a circle that was just created, and is therefore at format level 1, to
// the level of the running release. Otherwise, the caller's next request could be told that a box
// must be updated first. A failure is harmless, because the box also reports its level by itself.
func (c *Circle) raiseNewCircleLevel(ctx context.Context) {
	supportedLevel := c.cfg.ReleaseHooks.SupportedFormatLevel
	if supportedLevel == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	level, err := supportedLevel(ctx)
	if err == nil {
		err = c.ReportFormatLevel(ctx, level)
	}
	if err != nil {
		c.log.Debug("cannot raise the format level of the new circle", "err", err)
	}
}

// formatLevel returns the format level of the circle, as far as this box knows it.
func (c *Circle) formatLevel() uint64 {
	agreed, _, _ := c.FormatLevels() // ignore the error: the circle state rejects a joining box that is too old even if this returns 1
	return max(agreed, 1)
}
