package boot

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/feature/alerts"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// alertsFeature tells users about faults by email and in their apps.
func (a *Appliance) alertsFeature() feature {
	return feature{
		pages:    pagesOf(&alerts.Pages{Notifier: a.alertNotifier, Circle: a.circle}),
		services: []service{{name: "alerts", run: a.alertNotifier.Run}},
	}
}

func (a *Appliance) newAlerter() *alert.Notifier {
	return alert.New(alert.Config{
		Box: a.boxIdentity.ID, Vault: a.gateway.Vault, CircleLeader: a.gateway.CircleLeader, UserLanguage: a.languagePrefs.PreferredTranslator,
		PublicURL: a.gateway.PublicURL, StateFile: filepath.Join(a.dataPath, statedir.ReportedAlertsFile), SendMail: a.cfg.SendMail, BaseDelay: a.cfg.AlertHour, Now: a.localTime, Logger: a.log,
		ObserveStatus: func(ctx context.Context, maxAge time.Duration) (alert.StatusSnapshot, error) {
			f, err := a.statusMonitor.ObserveFacts(ctx, maxAge)
			f.Bursts = a.burstFacts(ctx, 10*maxAge)
			f.StoppedDevices = a.frontendServices.devices.StoppedDevices()
			f.DownServices, f.UnsavedServices = a.serviceConsole().Faults(ctx)
			return f, err
		},
		LoadCircle: func() (c alert.CircleInfo, err error) {
			err = a.raftNode.ViewCircleState(func(v circlestate.View) error {
				c = alert.ReadCircleInfo(v, a.boxIdentity.ID)
				return v.Err()
			})
			return c, err
		},
	})
}

// userNotifications returns the notifications that a user's apps display.
func (a *Appliance) userNotifications(r *http.Request, who ident.AccountID, login string) ([]status.Notification, error) {
	list, err := a.webServer.AppNotifications(r, who, login)
	reminder := a.alertNotifier.LastReminder(who)
	for i := range list {
		if list[i].Path == status.FaultsPath {
			list[i].Reminder = reminder
		}
	}
	return append(list, a.alertNotifier.ResolvedNotices(who, i18n.FromContext(r.Context()))...), err
}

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
