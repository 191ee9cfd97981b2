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

func (a *Appliance) newAlarm() *alert.Alarm {
	return alert.New(alert.Config{
		Box: a.id, Vault: a.public.vault, Leader: a.circleLeader, Tongue: a.tongues.Of,
		Site: a.site, File: filepath.Join(a.cfg.Dir, statedir.Told), Send: a.cfg.Mail, Hour: a.cfg.AlarmHour, Now: a.now, Logger: a.log,
		Sight: func(ctx context.Context, fresh time.Duration) (alert.Sight, error) { return a.watch.Sight(ctx, fresh) },
		Circle: func() (c alert.Circle, err error) {
			err = a.node.Directory(func(v circlestate.View) error {
				c = alert.ReadCircle(v, a.id)
				return v.Err()
			})
			return c, err
		},
	})
}

// Alarm calls people who do not look at the pages.
func (a *Appliance) Alarm() *alert.Alarm { return a.alarm }

// site is where the pages are from everywhere, empty while they are not.
func (a *Appliance) site() string {
	if names := a.public.domain.Names(); len(names) > 0 && a.public.certs.Has(names[0]) {
		return "https://" + names[0]
	}
	return ""
}

// notices are what a person's apps show.
func (a *Appliance) notices(r *http.Request, who ident.AccountID, login string) ([]status.Notice, error) {
	list, err := a.pages.Notices(r, who, login)
	return append(list, a.alarm.Notices(who, i18n.In(r.Context()))...), err
}

// circleLeader is the box that leads the circle's own records, empty while none does.
func (a *Appliance) circleLeader(ctx context.Context) ident.BoxID {
	st, _ := a.node.Status(ctx) // a node that does not answer knows of none
	for _, s := range st.Shards {
		if s.Shard == ident.CircleShard && !s.Apart {
			return s.Leader
		}
	}
	return ""
}
