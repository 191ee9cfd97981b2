package domain

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// The ways in which a circle can come to a public name.
const (
	// ProviderDeSEC is a free provider, desec.io: a name below dedyn.io, or one's own kept there.
	ProviderDeSEC = "desec"
	// ProviderRFC2136 is any name server that takes signed updates.
	ProviderRFC2136 = "rfc2136"
	// ProviderManual: somebody points the name at the houses; redhen only serves it.
	ProviderManual = "none"
)

// Settings are the public name of a circle and what is needed to keep it pointing at
// the houses. They lie sealed in the circle shard.
type Settings struct {
	Domain   string `json:"domain"`          // such as hens.dedyn.io: in lower case, without the dot at the end
	Provider string `json:"provider"`        // ProviderDeSEC, RFC2136 or ProviderManual
	Zone     string `json:"zone,omitempty"`  // in which Domain lies; empty: Domain itself
	Token    string `json:"token,omitempty"` // of ProviderDeSEC

	NameServer    string `json:"server,omitempty"` // of RFC2136, host:port
	TSIGKeyName   string `json:"keyName,omitempty"`
	TSIGAlgorithm string `json:"keyAlg,omitempty"` // such as hmac-sha256
	TSIGSecret    string `json:"key,omitempty"`    // base64

	ACMEDirectoryURL string   `json:"authority,omitempty"` // ACME directory; empty: Let's Encrypt
	RootCAs          string   `json:"roots,omitempty"`     // PEM, of an authority of one's own; empty: the machine's
	Email            string   `json:"email,omitempty"`     // for the authority
	Resolvers        []string `json:"resolvers,omitempty"` // host:port, to see whether records have arrived; empty: the machine's

	MinTTL           int   `json:"minTTL,omitempty"` // seconds, what the provider allows
	CredentialsSetAt int64 `json:"since,omitempty"`  // Unix milliseconds, when Token and Key were set
}

// SettingError is what is wrong with settings.
type SettingError struct {
	code string // the text is "domain.CODE"
	args []any
}

// Error is the sentence in English.
func (e *SettingError) Error() string { return e.Translate(nil) }

// Translate is the sentence for a person.
func (e *SettingError) Translate(w *i18n.Translator) string {
	return w.Translate("domain."+e.code, e.args...)
}

func newSettingError(code string, args ...any) error { return &SettingError{code, args} }

const (
	settingsVaultEntry = "domain/settings"
	reportVaultEntry   = "domain/report"
	maxDomainLength    = 100 // bytes; names of certificates are built of it
	maxFieldLength     = 4 << 10
)

func isValidDomain(s string) bool {
	if len(s) > maxDomainLength || !strings.Contains(s, ".") {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || strings.HasPrefix(label, "-") || strings.HasSuffix(label, "-") ||
			strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	_, err := netip.ParseAddr(s)
	return err != nil
}

// normalize puts names into their usual form and fills in what follows from the rest.
func (s *Settings) normalize() {
	name := func(s string) string { return strings.ToLower(strings.TrimSuffix(strings.TrimSpace(s), ".")) }
	s.Domain, s.Zone, s.TSIGKeyName, s.TSIGAlgorithm = name(s.Domain), name(s.Zone), name(s.TSIGKeyName), name(s.TSIGAlgorithm)
	s.Token, s.TSIGSecret, s.NameServer = strings.TrimSpace(s.Token), strings.TrimSpace(s.TSIGSecret), strings.TrimSpace(s.NameServer)
	if s.Zone == "" {
		s.Zone = s.Domain
	}
	if s.Provider == ProviderRFC2136 && s.TSIGAlgorithm == "" {
		s.TSIGAlgorithm = "hmac-sha256"
	}
	if _, err := netip.ParseAddr(s.NameServer); err == nil {
		s.NameServer = netip.AddrPortFrom(netip.MustParseAddr(s.NameServer), 53).String()
	} else if s.NameServer != "" && !strings.Contains(s.NameServer, ":") {
		s.NameServer += ":53"
	}
}

// validate returns a SettingError for what cannot be.
func (s *Settings) validate() error {
	for _, f := range append([]string{s.Token, s.NameServer, s.TSIGKeyName, s.TSIGSecret, s.ACMEDirectoryURL, s.Email}, s.Resolvers...) {
		if len(f) > maxFieldLength || strings.ContainsAny(f, "\r\n\x00") {
			return newSettingError("long")
		}
	}
	if len(s.RootCAs) > 32<<10 || len(s.Resolvers) > 8 {
		return newSettingError("long")
	}
	switch {
	case !isValidDomain(s.Domain):
		return newSettingError("no-name", "name", s.Domain)
	case s.Domain != s.Zone && !strings.HasSuffix(s.Domain, "."+s.Zone):
		return newSettingError("zone", "name", s.Domain, "zone", s.Zone)
	}
	if err := s.validateCA(); err != nil {
		return err
	}
	switch s.Provider {
	case ProviderDeSEC:
		if s.Token == "" {
			return newSettingError("token")
		}
	case ProviderRFC2136:
		if _, err := base64.StdEncoding.DecodeString(s.TSIGSecret); err != nil || s.NameServer == "" || s.TSIGKeyName == "" || s.TSIGSecret == "" {
			return newSettingError("key")
		}
	case ProviderManual:
	default:
		return newSettingError("provider", "provider", s.Provider, "known", strings.Join([]string{ProviderDeSEC, ProviderRFC2136, ProviderManual}, ", "))
	}
	return nil
}

func (s *Settings) validateCA() error {
	if u, err := url.Parse(s.ACMEDirectoryURL); s.ACMEDirectoryURL != "" && (err != nil || u.Scheme != "https" || u.Host == "") {
		return newSettingError("authority", "address", s.ACMEDirectoryURL)
	}
	if s.RootCAs != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(s.RootCAs)) {
		return newSettingError("roots")
	}
	return nil
}

// Vault is where settings lie; *vault.Vault is one.
type Vault interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
	CircleChanged() <-chan struct{}
}

// Settings returns what is set, false when no name is. Secrets are in it.
func (d *Manager) Settings() (s Settings, ok bool, err error) {
	raw, err := d.cfg.Vault.Get(settingsVaultEntry)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	if err != nil {
		return s, false, err
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return s, false, fmt.Errorf("domain: settings: %w", err)
	}
	return s, true, nil
}

// SetSettings asks the provider whether it knows us, and keeps the settings. A name that the
// provider gives away for free is taken. Its errors are *SettingError, or the circle's.
func (d *Manager) SetSettings(ctx context.Context, s Settings) error {
	s.normalize()
	if err := s.validate(); err != nil {
		return err
	}
	p := d.cfg.NewProvider(s)
	if err := p.Prepare(ctx, &s); err != nil {
		d.cfg.Logger.Info("name not taken", "name", s.Domain, "err", err)
		return toSettingError(s, err)
	}
	s.CredentialsSetAt = d.cfg.Now().UnixMilli()
	raw, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("domain: settings: %w", err)
	}
	if err := d.cfg.Vault.Delete(ctx, reportVaultEntry); err != nil {
		return err
	}
	return d.cfg.Vault.Put(ctx, settingsVaultEntry, raw)
}

// ClearSettings forgets the name. What the provider has is left as it is.
func (d *Manager) ClearSettings(ctx context.Context) error {
	if err := d.cfg.Vault.Delete(ctx, reportVaultEntry); err != nil {
		return err
	}
	return d.cfg.Vault.Delete(ctx, settingsVaultEntry)
}

func toSettingError(s Settings, err error) error {
	switch {
	case errors.Is(err, ErrCreateNotPermitted):
		return newSettingError("may-not-take", "provider", s.ProviderName(), "name", s.Domain)
	case errors.Is(err, ErrTokenRejected):
		return newSettingError("refused", "provider", s.ProviderName())
	case errors.Is(err, ErrDomainUnavailable):
		return newSettingError("taken", "provider", s.ProviderName(), "name", s.Domain)
	}
	return newSettingError("silent", "provider", s.ProviderName())
}

// ProviderName is what people call the provider, empty when there is none.
func (s *Settings) ProviderName() string {
	if s.Provider == ProviderDeSEC {
		return "desec.io"
	}
	return s.NameServer
}

// recordTTL is how long others may remember an address.
func (s *Settings) recordTTL() time.Duration {
	return max(time.Minute, time.Duration(s.MinTTL)*time.Second)
}
