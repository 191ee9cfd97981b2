package status

import "time"

// PublicName is what a box knows about the domain name under which its circle is reachable from the
// internet.
type PublicName struct {
	Domain   string
	Provider string // display name of the DNS provider
	// Problem is the last problem found by the box that maintains the DNS record, or empty if there
	// is none. It is "token" (the DNS provider refused the token), "stolen" (a box that has left
	// the circle knows the token), "server" (the DNS update failed), "nobody" (no box is reachable
	// under the name) or "elsewhere" (the name points elsewhere). ProblemSince is when the problem
	// began.
	Problem      string
	ProblemSince time.Time
	// CertExpiry is when the certificate on this box expires, or zero if there is none.
	// RenewalOverdue is set if the certificate should have been renewed some time ago.
	CertExpiry     time.Time
	RenewalOverdue bool
	ConfiguredAt   time.Time // when the name was configured
}

// Codes of the faults that keep users from reaching the circle from the internet.
const (
	CodeDNSTokenRefused     FaultCode = "name-token"
	CodeDNSTokenStolen      FaultCode = "name-token-stolen"
	CodeDNSUpdateFailed     FaultCode = "name-not-written"
	CodeNameUnreachable     FaultCode = "name-not-reached"
	CodeNamePointsElsewhere FaultCode = "name-elsewhere"
	CodeCertRenewalOverdue  FaultCode = "certificate"
	CodeNoCertificate       FaultCode = "no-certificate"
)

// firstCertGracePeriod is how long obtaining the first certificate may take before a fault is
// reported.
const firstCertGracePeriod = 10 * time.Minute

// publicNameRules returns the fault rules for the public name and its certificate.
func publicNameRules() []faultRule {
	return []faultRule{
		{code: CodeDNSTokenStolen, severity: SeverityWarning, find: findPublicNameProblem("stolen")},
		{code: CodeDNSTokenRefused, severity: SeverityWarning, find: findPublicNameProblem("token")},
		{code: CodeDNSUpdateFailed, severity: SeverityWarning, find: findPublicNameProblem("server")},
		{code: CodeNameUnreachable, severity: SeverityWarning, find: findPublicNameProblem("nobody")},
		{code: CodeNamePointsElsewhere, severity: SeverityWarning, find: findPublicNameProblem("elsewhere")},
		{code: CodeCertRenewalOverdue, severity: SeverityWarning, find: findOverdueCertRenewal},
		{code: CodeNoCertificate, severity: SeverityWarning, find: findNoCertificate},
	}
}

func (s *ruleContext) publicNameFinding(pairs ...string) finding {
	n := s.PublicName
	provider := n.Provider
	if provider == "" {
		provider = s.Translator.Translate("whoever-keeps-name")
	}
	return newFinding(append([]string{"domain", n.Domain, "provider", provider, "since", s.Translator.FormatRelativeTime(n.ProblemSince, s.Now)}, pairs...)...)
}

func findPublicNameProblem(problem string) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		if s.PublicName == nil || s.PublicName.Problem != problem {
			return nil
		}
		f := s.publicNameFinding()
		f.since = s.PublicName.ProblemSince
		return []finding{f}
	}
}

func findOverdueCertRenewal(s *ruleContext) []finding {
	if s.PublicName == nil || s.PublicName.CertExpiry.IsZero() || !s.PublicName.RenewalOverdue {
		return nil
	}
	return []finding{s.publicNameFinding("ends", s.Translator.FormatDate(s.PublicName.CertExpiry.In(s.Now.Location())))}
}

func findNoCertificate(s *ruleContext) []finding {
	if s.PublicName == nil || !s.PublicName.CertExpiry.IsZero() || s.Now.Sub(s.PublicName.ConfiguredAt) < firstCertGracePeriod || s.Now.Sub(s.StartedAt) < firstCertGracePeriod {
		return nil
	}
	return []finding{s.publicNameFinding()}
}
