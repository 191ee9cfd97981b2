package appliance

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/health/facts"
)

// burstFacts returns the bursts of changes that call for an alert.
func (a *Appliance) burstFacts(ctx context.Context, maxAge time.Duration) (list []facts.Burst) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, n := range a.rewindService.Notices(ctx, "", maxAge) {
		b := facts.Burst{SpaceName: n.Space.Name, Start: n.Start, FileCount: n.FileCount}
		accounts, _ := a.circle.Accounts() // Notices has just read the same state
		for _, acc := range accounts {
			if slices.Contains(n.Managers(), acc.ID) {
				b.ManagerLogins = append(b.ManagerLogins, acc.LoginName)
			}
		}
		list = append(list, b)
	}
	return list
}
