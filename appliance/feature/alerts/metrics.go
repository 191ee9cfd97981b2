package alerts

import "redhen/appliance/frontend/page"

// metricsPath is the URL path of the page on which a keeper manages their password for Prometheus.
const metricsPath = "/box/metrics"

// metricsBody is the template data of the page on which a keeper manages their password for
// Prometheus. MetricsPassword is set only in the response that creates the password.
type metricsBody struct {
	MetricsURL, MetricsPassword, MetricsUser string
	HasMetricsPassword                       bool
}

func (p *Pages) renderMetrics(q *page.Request, newPassword string) error {
	b := metricsBody{"http://" + q.R.Host + "/metrics", newPassword, q.UserSession.LoginName, p.Notifier.HasMetricsKey(q.UserSession.Account)}
	if q.R.TLS != nil {
		b.MetricsURL = "https://" + q.R.Host + "/metrics"
	}
	return q.Render("metrics", page.Page{Title: q.Translate("alerts.figures"), ActiveTab: "more", Body: b})
}

// handleMetricsPassword creates a new password for the metrics endpoint, or revokes the current
// one.
func (p *Pages) handleMetricsPassword(q *page.Request, f *page.Form) error {
	if f.Get("end") != "" {
		if err := p.Notifier.RevokeMetricsKey(q.R.Context(), q.UserSession.Account); err != nil {
			return err
		}
		return q.RedirectWithMessage(metricsPath, q.Translate("alerts.figures.ended"))
	}
	key, err := p.Notifier.CreateMetricsKey(q.R.Context(), q.UserSession.Account)
	if err != nil {
		return err
	}
	return p.renderMetrics(q, key)
}
