package status

import "time"

// PublicName is what a box knows of the name by which its circle is opened from everywhere.
type PublicName struct {
	Domain   string
	Provider string // that keeps the name, for people
	// Problem is what the box that looks after the name found last, since Since: "token",
	// "server", "nobody", "elsewhere", "stolen", or nothing.
	Problem      string
	ProblemSince time.Time
	// CertExpiry is when the certificate at this box ends, zero while there is none; Late: it should
	// have been renewed some time ago.
	CertExpiry     time.Time
	RenewalOverdue bool
	ConfiguredAt   time.Time // when the name was set
}

// The codes of what keeps people from opening the circle from everywhere.
const (
	CodeDNSTokenRefused     FaultCode = "name-token"
	CodeDNSTokenStolen      FaultCode = "name-token-stolen"
	CodeDNSUpdateFailed     FaultCode = "name-not-written"
	CodeNameUnreachable     FaultCode = "name-not-reached"
	CodeNamePointsElsewhere FaultCode = "name-elsewhere"
	CodeCertRenewalOverdue  FaultCode = "certificate"
	CodeNoCertificate       FaultCode = "no-certificate"
)

// firstCertGracePeriod is how long a first certificate may take.
const firstCertGracePeriod = 10 * time.Minute

// publicNameRules are rows of the table of faults.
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
	if s.PublicName == nil || !s.PublicName.CertExpiry.IsZero() || s.Now.Sub(s.PublicName.ConfiguredAt) < firstCertGracePeriod || s.Now.Sub(s.Started) < firstCertGracePeriod {
		return nil
	}
	return []finding{s.publicNameFinding()}
}
