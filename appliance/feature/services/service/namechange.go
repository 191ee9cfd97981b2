package service

import (
	"cmp"
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// usesLogin reports whether a program may log users in through the service.
func (s Service) usesLogin() bool { return s.IsHosted() || len(s.RedirectURIs) > 0 }

// mentions reports whether a plain setting of the hosted program contains the domain, as the host name
// of GoToSocial does.
func (s Service) mentions(domain string) bool {
	if !s.IsHosted() || domain == "" {
		return false
	}
	var texts []string
	for _, c := range s.Program.Containers() {
		texts = slices.Concat(texts, c.Args, c.Entrypoint)
		for _, v := range slices.Concat(c.Env, s.Program.Placeholders) {
			texts = append(texts, v.Value)
		}
		for _, file := range c.Files {
			texts = append(texts, file.Content)
		}
	}
	isSeparator := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-.", r) }
	hosts := strings.FieldsFunc(strings.ToLower(strings.Join(texts, " ")), isSeparator)
	return slices.ContainsFunc(hosts, func(host string) bool {
		label, ok := strings.CutSuffix(host, domain)
		return ok && (label == "" || s.isOwnLabel(label)) && !slices.Contains(s.CustomDomains, host)
	})
}

// mentionedKey returns the message for a program whose settings contain a name.
func (s Service) mentionedKey() string {
	if s.preset().Name() == "gotosocial" {
		return "services.rename.mentioned.gotosocial"
	}
	return "services.rename.mentioned"
}

// DescribeNameChange says what happens to the program if the circle replaces its current name, and
// keeps that as a former one. It returns "" if the program follows automatically.
func (s Service) DescribeNameChange(tr *i18n.Translator, n PublicNames) string {
	host := n.Hosts[0]
	if s.Identity.IssuerHost == "" { // below format level 5, nothing stays with a former name
		return s.DescribeNameEnd(tr, n, host)
	}
	var keys []string
	switch {
	case s.keepsIssuer() && s.Identity.IssuerHost == host:
		keys = append(keys, "services.rename.keeps-issuer")
	case s.dependsOnIssuer(n, host):
		keys = append(keys, s.issuerEndKeys()...)
	}
	if s.mentions(domainOf(host)) {
		keys = append(keys, s.mentionedKey())
	}
	return s.translateAll(tr, keys, host)
}

// DescribeNameEnd says what happens to the program if the circle gives up the name with the given
// host[:port]. It returns "" if the program follows automatically.
func (s Service) DescribeNameEnd(tr *i18n.Translator, n PublicNames, host string) string {
	remaining := PublicNames{Hosts: slices.DeleteFunc(slices.Clone(n.Hosts), func(other string) bool { return other == host })}
	domain := domainOf(host)
	var keys []string
	if s.dependsOnIssuer(n, host) {
		keys = append(keys, s.issuerEndKeys()...)
	}
	if remaining.holdsDomain(domain) { // only the port ends
		return s.translateAll(tr, keys, host)
	}
	if s.mentions(domain) {
		keys = append(keys, s.mentionedKey())
	}
	switch {
	case s.EmailDomain(n) != domain:
	case s.EmailDomain(remaining) != domain:
		keys = append(keys, "services.rename.email-changes", "services.rename.mail-leaks")
	case !s.sendsNoMail():
		keys = append(keys, "services.rename.mail-leaks")
	}
	return s.translateAll(tr, keys, host)
}

// dependsOnIssuer reports whether the program may trust, or know its users by, the issuer at a host.
func (s Service) dependsOnIssuer(n PublicNames, host string) bool {
	if !s.usesLogin() || s.preset().IgnoresIssuer {
		return false
	}
	return s.Identity.IssuerHost == host || s.Issuer(n) == "https://"+host
}

// issuerEndKeys returns the messages for a program whose issuer changes.
func (s Service) issuerEndKeys() []string {
	switch {
	case !s.IsHosted():
		return []string{"services.rename.external"}
	case s.preset().Name() == "vaultwarden":
		return []string{"services.rename.new-issuer.vaultwarden", "services.rename.new-issuer.vaultwarden.steps"}
	}
	return []string{"services.rename.new-issuer"}
}

// nameWarnings tells the managers what is left to do after a change of the circle's name.
func (s Service) nameWarnings(tr *i18n.Translator, n PublicNames) (warnings []string) {
	add := func(key, name string) { warnings = append(warnings, s.translateAll(tr, []string{key}, name)) }
	recorded := s.Identity.IssuerHost
	if s.hasOtherIssuer(n) && s.dependsOnIssuer(n, recorded) {
		key := "services.renamed.changed"
		if s.Issuer(n) != n.Issuer {
			key = "services.renamed.kept"
		}
		add(key, recorded)
		warnings = append(warnings, s.translateAll(tr, s.issuerEndKeys(), recorded))
	}
	if domain := domainOf(recorded); s.hasOtherIssuer(n) && domain != domainOf(n.currentHost()) && s.mentions(domain) {
		add(s.mentionedKey(), domain)
	}
	domain := cmp.Or(s.Identity.EmailDomain, NeutralEmailDomain)
	if domain == NeutralEmailDomain || n.holdsDomain(domain) || s.sendsNoMail() {
		return warnings
	}
	if s.EmailDomain(n) != domain {
		add("services.rename.email-changes", domain)
	}
	add("services.rename.mail-leaks", domain)
	return warnings
}

// hasOtherIssuer reports whether the recorded issuer is not the circle's.
func (s Service) hasOtherIssuer(n PublicNames) bool {
	return s.Identity.IssuerHost != "" && s.Identity.IssuerHost != n.currentHost()
}

func (s Service) translateAll(tr *i18n.Translator, keys []string, name string) string {
	var sentences []string
	for _, key := range keys {
		sentences = append(sentences, tr.Translate(key, "name", name, "domain", domainOf(name), "host", s.Name+"."+domainOf(name)))
	}
	return strings.Join(sentences, " ")
}
