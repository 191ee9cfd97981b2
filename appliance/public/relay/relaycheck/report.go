package relaycheck

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// Check identifies what a finding is about.
type Check string

// The checks.
const (
	CheckInvitation Check = "invitation" // the relay accepts the invitation
	CheckHost       Check = "host"       // the relay's host name resolves to its addresses
	CheckDelegation Check = "delegation" // the parent zone has an NS record for each relay
	CheckDNSOverUDP Check = "dns-udp"
	CheckDNSOverTCP Check = "dns-tcp"
	CheckPort       Check = "port"
	CheckCAA        Check = "caa" // names inherit the zone's CAA record and not the parent's
)

// Result is the outcome of a check.
type Result string

// The results.
const (
	Passed     Result = "ok"
	Failed     Result = "failed"
	Warning    Result = "warning"
	NotChecked Result = "not-checked" // the checking machine could not find out
)

// Finding is the outcome of one check for one target.
type Finding struct {
	Check  Check
	Target string // a domain name, an IP address or IP:port
	Result Result

	// Key and Args specify the message, in the form that [i18n.Translator.Translate] accepts.
	Key  string
	Args []any
}

// with returns f with a result and a message. Every message can use the placeholder {target}.
func (f Finding) with(result Result, key string, args ...any) Finding {
	f.Result, f.Key, f.Args = result, key, slices.Concat(f.Args, args, []any{"target", f.Target})
	return f
}

// Sentence describes the finding. For a failure, it names the record or firewall rule to change.
func (f Finding) Sentence(tr *i18n.Translator) string { return tr.Translate(f.Key, f.Args...) }

// Code returns a stable identifier of the message, for scripts.
func (f Finding) Code() string { return f.Key[strings.LastIndexByte(f.Key, '.')+1:] }

// Report lists findings in a stable order.
type Report []Finding

// OK reports whether no check failed.
func (r Report) OK() bool {
	return !slices.ContainsFunc(r, func(f Finding) bool { return f.Result == Failed })
}

// Problems returns the findings whose result is not [Passed].
func (r Report) Problems() Report {
	return slices.DeleteFunc(slices.Clone(r), func(f Finding) bool { return f.Result == Passed })
}
