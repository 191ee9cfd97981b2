package alert

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// letter puts news into the sentences of the pages.
func (a *Alarm) letter(t telling, p person, n news) mail.Letter {
	w, id := t.words, sha256.New()
	subject := w.Say("alarm.over")
	fmt.Fprint(id, p.ID)
	var parts []string
	for i, al := range n.begun {
		if i == 0 {
			subject = al.What
		}
		fmt.Fprint(id, al.Key, a.cfg.Now().Unix()/int64(a.waits.grave.Seconds()+1)) // a new leader that says it again, says the same
		parts = append(parts, al.What,
			w.Say("home.fault.lost")+"\n"+al.Lost, w.Say("home.fault.heals")+"\n"+al.Heals,
			w.Say("home.fault.do")+"\n"+al.Do, w.Say("home.fault.help")+"\n"+al.Help)
	}
	if len(n.over) > 0 {
		lines := []string{w.Say("alarm.over")}
		for _, m := range n.over {
			fmt.Fprint(id, m.Key, m.Told)
			lines = append(lines, a.wasSaid(w, m))
		}
		parts = append(parts, strings.Join(lines, "\n"))
	}
	calm := t.report.Mine(w, p.Login, p.Keeper)
	parts = append(parts, w.Say("alarm.now", "text", strings.TrimSpace(calm.Text+" "+calm.Note)))
	return a.envelope(w, t.report.Circle, t.report.House, mail.Letter{
		To: p.address.Mail, Subject: subject, Text: strings.Join(parts, "\n\n"), ID: fmt.Sprintf("%x", id.Sum(nil)[:16]),
	})
}

func (a *Alarm) wasSaid(w *i18n.Words, m matter) string {
	return w.Say("alarm.was", "date", w.Date(time.UnixMilli(m.Told).In(a.cfg.Now().Location())), "what", m.What)
}

// envelope adds who writes, and where the pages are. That address is the same for everybody, and logs nobody in.
func (a *Alarm) envelope(w *i18n.Words, circle, house string, l mail.Letter) mail.Letter {
	where := w.Say("alarm.where.home")
	if site := a.cfg.Site(); site != "" {
		where = w.Say("alarm.where") + "\n" + site + status.FaultsPath
	}
	l.Sender, l.Subject = circle, circle+": "+l.Subject
	l.Text += "\n\n" + where + "\n\n-- \n" + w.Say("alarm.foot", "circle", circle, "house", house) + "\n"
	return l
}
