package boot

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/facts"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

func newAlerter(c *core.Core, features *features) *alert.Notifier {
	return alert.New(alert.Config{
		Box:          c.BoxID,
		Vault:        c.Vault,
		CircleLeader: c.Gateway.CircleLeader,
		UserLanguage: c.Languages.PreferredTranslator,
		PublicURL:    c.Gateway.PublicURL,
		StateFile:    filepath.Join(c.DataDir, statedir.ReportedAlertsFile),
		SendMail:     c.Config.SendMail,
		BaseDelay:    c.Config.AlertHour,
		Now:          c.LocalTime,
		Logger:       c.Log,
		ObserveStatus: func(ctx context.Context, maxAge time.Duration) (alert.StatusSnapshot, error) {
			f, err := c.Status.ObserveFacts(ctx, maxAge)
			f.Bursts = burstFacts(ctx, c, 10*maxAge)
			features.addAlertFacts(&f)
			features.addSlowFacts(ctx, &f)
			return f, err
		},
		LoadCircle: func() (info alert.CircleInfo, err error) {
			err = c.Node.ViewCircleState(func(v circlestate.View) error {
				info = alert.ReadCircleInfo(v, c.BoxID)
				return v.Err()
			})
			return info, err
		},
	})
}

// burstFacts returns the bursts of changes that call for an alert. Each gets its own, because nobody
// dismisses a burst that they have made on purpose.
func burstFacts(ctx context.Context, c *core.Core, maxAge time.Duration) (list []facts.Burst) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, n := range c.Rewind.Notices(ctx, "", maxAge) {
		b := facts.Burst{SpaceName: n.Space.Name, Start: n.Start, FileCount: n.FileCount}
		accounts, _ := c.Circle.Accounts() // Notices has just read the same state
		for _, acc := range accounts {
			if slices.Contains(n.Managers(), acc.ID) {
				b.ManagerLogins = append(b.ManagerLogins, acc.LoginName)
			}
		}
		list = append(list, b)
		for _, later := range n.Later {
			b.Start, b.FileCount = later.Start, later.FileCount
			// Only the hour counts, because the start can move when the first files are restored.
			b.LaterID = fmt.Sprint(" ", later.Device.ID, " ", later.Start.Truncate(time.Hour).Unix())
			list = append(list, b)
		}
	}
	return list
}
