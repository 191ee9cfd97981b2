package appliance

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/health/status"
	"redhen/images/layout"
)

// tellHung has the diary say that the redhen before this one hung and was ended. It tries
// until that stands there, or ctx ends.
func (a *Appliance) tellHung(ctx context.Context) error {
	at, hung := layout.ReadHung(a.cfg.Machine)
	if !hung || !a.awaitRecords(ctx) || a.node.Recall(ctx) != nil {
		return nil
	}
	a.log.Warn("redhen did not answer any more and was started again", "at", at)
	for {
		about := a.About()
		if !about.Claimed {
			return nil // a fresh box has no diary
		}
		key := fmt.Sprintf("%s %d", about.ID, at.Unix())
		if a.watch.Say(ctx, status.Hung(key, about.Name, about.House)) == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(sayEvery):
		}
	}
}
