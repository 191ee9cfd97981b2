package status

import "time"

// publicNameScenarios returns facts that trigger each fault of the public name, by fault code.
func publicNameScenarios() map[FaultCode]Facts {
	named := func(change func(*PublicName)) Facts {
		f := healthyFacts(3)
		f.PublicName = &PublicName{
			Domain: "hens.dedyn.io", Provider: "desec.io", ProblemSince: testNoon.Add(-3 * time.Hour),
			CertExpiry: testNoon.AddDate(0, 2, 0), ConfiguredAt: testNoon.AddDate(0, -1, 0),
		}
		f.StartedAt = testNoon.Add(-time.Hour)
		change(f.PublicName)
		return f
	}
	withProblem := func(t string) Facts { return named(func(n *PublicName) { n.Problem = t }) }
	return map[FaultCode]Facts{
		CodeDNSTokenRefused: withProblem("token"), CodeDNSTokenStolen: withProblem("stolen"), CodeDNSUpdateFailed: withProblem("server"),
		CodeNameUnreachable: withProblem("nobody"), CodeNamePointsElsewhere: withProblem("elsewhere"),
		CodeCertRenewalOverdue: named(func(n *PublicName) { n.CertExpiry, n.RenewalOverdue = testNoon.AddDate(0, 0, 9), true }),
		CodeNoCertificate:      named(func(n *PublicName) { n.CertExpiry = time.Time{} }),
	}
}
