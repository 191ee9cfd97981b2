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
		Box: a.id, Vault: a.publicAccess.vault, CircleLeader: a.circleLeader, UserLanguage: a.languagePrefs.Preferred,
		PublicURL: a.publicURL, StateFile: filepath.Join(a.cfg.Dir, statedir.ReportedAlertsFile), Send: a.cfg.SendMail, BaseDelay: a.cfg.AlertHour, Now: a.localTime, Logger: a.log,
		ObserveStatus: func(ctx context.Context, maxAge time.Duration) (alert.StatusSnapshot, error) {
			return a.statusMonitor.Observe(ctx, maxAge)
		},
		LoadCircle: func() (c alert.CircleInfo, err error) {
			err = a.node.ViewCircleState(func(v circlestate.View) error {
				c = alert.ReadCircleInfo(v, a.id)
				return v.Err()
			})
			return c, err
		},
	})
}

// Alerter returns the component that alerts users who do not look at the web UI.
func (a *Appliance) Alerter() *alert.Notifier { return a.alerter }

// publicURL returns the URL at which the web UI is reachable from the internet. It returns "" if
// the circle has no public name or this box has no certificate for the name.
func (a *Appliance) publicURL() string {
	if names := a.publicAccess.domain.HostNames(); len(names) > 0 && a.publicAccess.certs.HasValidCert(names[0]) {
		return "https://" + names[0]
	}
	return ""
}

// userNotifications returns the notifications that a user's apps display.
func (a *Appliance) userNotifications(r *http.Request, who ident.AccountID, login string) ([]status.Notification, error) {
	list, err := a.webServer.AppNotifications(r, who, login)
	return append(list, a.alerter.ResolvedNotices(who, i18n.FromContext(r.Context()))...), err
}

// circleLeader returns the box that leads the shard of the circle state, or "" if there is no
// leader.
func (a *Appliance) circleLeader(ctx context.Context) ident.BoxID {
	st, _ := a.node.Status(ctx) // if the node does not respond, no leader is known
	for _, s := range st.Shards {
		if s.Shard == ident.CircleShard && !s.Partitioned {
			return s.Leader
		}
	}
	return ""
}
