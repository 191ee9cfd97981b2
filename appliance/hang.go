package appliance

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/health/status"
	"redhen/images/layout"
)

// reportPreviousHang records in the event log that the previous redhen process hung and was
// terminated, if that happened. It retries until the event is recorded or ctx is done.
func (a *Appliance) reportPreviousHang(ctx context.Context) error {
	at, hung := layout.ReadHangMarker(a.cfg.MachineFS)
	if !hung || !a.waitForCircleState(ctx) || a.node.WaitApplied(ctx) != nil {
		return nil
	}
	a.log.Warn("redhen did not answer any more and was started again", "at", at)
	for {
		info := a.BoxInfo()
		if !info.IsClaimed {
			return nil // an unclaimed box has no event log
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
