package certwatch

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/public/certs"
	"redhen/appliance/public/dnsquery"
)

// checkLiveIfDue runs the hourly check. It records the CAA result in s, and returns the certificate
// that the name presents.
func (w *Watcher) checkLiveIfDue(ctx context.Context, name Name, s *NameStatus, now time.Time) []Certificate {
	if w.nextLiveCheck[name.Domain].IsZero() {
		w.nextLiveCheck[name.Domain] = now.Add(firstLiveDelay)
	}
	if now.Before(w.nextLiveCheck[name.Domain]) {
		return nil
	}
	w.nextLiveCheck[name.Domain] = now.Add(liveInterval)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	switch matches, err := compareCAA(ctx, name); {
	case err != nil:
		w.cfg.Logger.Debug("cannot compare CAA records", "domain", name.Domain, "err", err)
	case matches:
		s.CAAMismatches = 0
	default:
		s.CAAMismatches = min(s.CAAMismatches+1, caaMismatchesForAlarm)
	}
	served, err := w.fetchCertificate(ctx, name)
	if err != nil {
		w.cfg.Logger.Debug("cannot fetch the public name's certificate", "domain", name.Domain, "err", err)
		return nil
	}
	return []Certificate{served}
}

// fetchCertificate returns the certificate that the name presents, if a browser would accept it. A
// router without hairpin NAT often answers with a self-signed one, which deceives nobody.
func (w *Watcher) fetchCertificate(ctx context.Context, name Name) (Certificate, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		return Certificate{}, err
	}
	roots.AppendCertsFromPEM([]byte(name.RootCAs))
	conn, err := w.dial(ctx, "tcp", fmt.Sprintf("%s:%d", name.Domain, name.Port))
	if err != nil {
		return Certificate{}, err
	}
	client := tls.Client(conn, &tls.Config{ServerName: name.Domain, RootCAs: roots})
	defer client.Close()
	if err := client.HandshakeContext(ctx); err != nil {
		return Certificate{}, err
	}
	leaf := client.ConnectionState().PeerCertificates[0]
	return Certificate{KeyHash: certs.KeyHash(leaf.RawSubjectPublicKeyInfo), NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}, nil
}

// compareCAA reports whether all expected records are published. In a relay's zone, no other record
// may authorize an issuer. Elsewhere, the domain's owner may have added some.
func compareCAA(ctx context.Context, name Name) (matches bool, err error) {
	if len(name.ExpectedCAA) == 0 {
		return true, nil
	}
	reply, err := dnsquery.Servers(name.Resolvers).Ask(ctx, dnsquery.New(name.Domain, dns.TypeCAA))
	if err != nil {
		return false, err
	}
	if reply.Rcode != dns.RcodeSuccess {
		return false, fmt.Errorf("resolve CAA records: %s", dns.RcodeToString[reply.Rcode])
	}
	missing := slices.Clone(name.ExpectedCAA)
	for _, record := range dnsquery.Filter[*dns.CAA](reply.Answer) {
		tag := strings.ToLower(record.Tag)
		if name.InRelayZone && (tag == "issue" || tag == "issuewild") && !slices.Contains(name.ExpectedCAA, record.Value) {
			return false, nil
		}
		missing = slices.DeleteFunc(missing, func(value string) bool { return tag == "issue" && value == record.Value })
	}
	return len(missing) == 0, nil
}
