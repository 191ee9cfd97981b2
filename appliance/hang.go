package appliance

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/health/status"
	"redhen/images/layout"
)

// reportPreviousHang has the diary say that the redhen before this one hung and was ended. It tries
// until that stands there, or ctx ends.
func (a *Appliance) reportPreviousHang(ctx context.Context) error {
	at, hung := layout.ReadHangMarker(a.cfg.MachineFS)
	if !hung || !a.waitForCircleState(ctx) || a.node.WaitApplied(ctx) != nil {
		return nil
	}
	a.log.Warn("redhen did not answer any more and was started again", "at", at)
	for {
		info := a.BoxInfo()
		if !info.Claimed {
			return nil // a fresh box has no diary
		}
		key := fmt.Sprintf("%s %d", info.ID, at.Unix())
		if a.statusMonitor.LogEvent(ctx, status.HangEvent(key, info.Name, info.House)) == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(eventLogRetryDelay):
		}
	}
}
