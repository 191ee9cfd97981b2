package appliance

import (
	"context"
	"net/http"
	"path/filepath"
	"time"

	"redhen/appliance/health/alert"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

func (a *Appliance) newAlerter() *alert.Notifier {
	return alert.New(alert.Config{
		Box: a.boxIdentity.ID, Vault: a.gateway.Vault, CircleLeader: a.gateway.CircleLeader, UserLanguage: a.languagePrefs.PreferredTranslator,
		PublicURL: a.gateway.PublicURL, StateFile: filepath.Join(a.dataPath, statedir.ReportedAlertsFile), SendMail: a.cfg.SendMail, BaseDelay: a.cfg.AlertHour, Now: a.localTime, Logger: a.log,
		ObserveStatus: func(ctx context.Context, maxAge time.Duration) (alert.StatusSnapshot, error) {
			f, err := a.statusMonitor.ObserveFacts(ctx, maxAge)
			f.Bursts = a.burstFacts(ctx, 10*maxAge)
			f.DownServices = a.serviceConsole().DownServices(ctx)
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

// AlertNotifier returns the component that alerts users who do not look at the web UI.
func (a *Appliance) AlertNotifier() *alert.Notifier { return a.alertNotifier }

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
