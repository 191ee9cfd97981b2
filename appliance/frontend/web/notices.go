package web

import (
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// AppNotifications returns the items of a user's home page that must also reach the user as
// notifications in their app. They are in the language of the request's context.
func (s *Server) AppNotifications(r *http.Request, who ident.AccountID, login string) (list []status.Notification, _ error) {
	q := &request{s, s.renderer.NewRequest(nil, r)} // no response is written, so the writer is nil
	q.UserSession = account.Session{Account: who, LoginName: login}
	q.SetLanguage(i18n.FromContext(r.Context()))
	report, err := s.cfg.StatusReporter.BriefReport(q.R.Context(), login)
	if err != nil {
		return nil, err
	}
	cards, faults := q.cardsAndFaults(report)
	for _, d := range cards {
		list = append(list, status.Notification{Key: d.Key, Title: d.Heading, Text: q.Translator.WithoutLinks(d.Text), Path: d.ButtonPath})
	}
	return append(list, report.Notifications(faults)...), nil
}
