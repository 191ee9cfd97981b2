package seed

import (
	"fmt"
	"slices"
	"strings"
)

// Problem is one thing on the card that is not as it should be: facts, for whoever says
// it to people. Of Field, Network and N the zero value means that it is about none.
type Problem struct {
	File        string
	Line        int  // from 1; 0 when it is about the file as a whole
	SettingLost bool // a setting was lost; otherwise only something to know
	Code        ProblemCode
	Field       string // the setting, as the file has it: "wlan.country"
	Network     string // SSID of the Wi-Fi; need not be UTF-8
	N           int    // the limit that was passed, or which entry of a list, from 1
}

// ProblemCode says what is wrong.
type ProblemCode string

// What can be wrong with a setting, wherever it stands.
const (
	CodeInvalidName            ProblemCode = "name" // of a circle, house or box
	CodeInvalidLogin           ProblemCode = "login"
	CodeInvalidTicket          ProblemCode = "ticket" // not whole
	CodeInvalidClaimHash       ProblemCode = "claim"  // no hash of a claim code
	CodeInvalidTimeZone        ProblemCode = "zone"
	CodeInvalidCountry         ProblemCode = "country"
	CodeInvalidHotspotPassword ProblemCode = "setup"    // password of the box's own network
	CodeInvalidKeeperPassword  ProblemCode = "password" // of the keeper
	CodeInvalidSSID            ProblemCode = "ssid"
	CodeInvalidWifiPassword    ProblemCode = "key"      // password of a Wi-Fi
	CodeInvalidHexSSID         ProblemCode = "hex-ssid" // the name of a Wi-Fi in hex digits
	CodeTextTooLong            ProblemCode = "long"     // a text without a rule of its own
	CodeWrongType              ProblemCode = "kind"     // a number where a text belongs, and so on
	CodeUnknownKey             ProblemCode = "unknown"  // no setting of ours
	CodeAmbiguousValue         ProblemCode = "unsure"   // a secret that may be read in two ways
	CodeDuplicateKey           ProblemCode = "twice"    // another value stands above
)

// What can be wrong with networks and ways.
const (
	CodeMissingSSID            ProblemCode = "nameless"       // a network without a name
	CodeMissingPassword        ProblemCode = "no-password"    // nothing stands behind the word
	CodePasswordUnrecognized   ProblemCode = "maybe-locked"   // no password, but a line that is not understood
	CodeAmbiguousPasswordOwner ProblemCode = "whose-password" // the keeper's, or a network's
	CodeTypographicCharacter   ProblemCode = "odd-sign"       // in a Wi-Fi's password, which an editor made of others
	CodeTooManyNetworks        ProblemCode = "many-networks"  // more than N
	CodeEnterpriseWifi         ProblemCode = "user-name"      // the network asks for one
	CodeWPA3NeedsPassphrase    ProblemCode = "needs-text"     // WPA3 needs the password, and only the key made of it is here
	CodeTooManyRoutes          ProblemCode = "many-ways"      // more than N
	CodeInvalidRoute           ProblemCode = "way"            // number N
	CodeStaticAddressIgnored   ProblemCode = "fixed-address"  // for the cable; not used
	CodePasswordHashIgnored    ProblemCode = "first-password" // the hash of a login's password; not used
)

// What can be wrong with a file.
const (
	CodeEmptyFile          ProblemCode = "empty"          // one for a Wi-Fi
	CodePasswordBeforeName ProblemCode = "password-first" // above the first name of several
	CodeNoNetwork          ProblemCode = "no-network"     // no line has a name
	CodeUnrecognizedLine   ProblemCode = "odd-line"       // begins with no word that is known
	CodeExtraLines         ProblemCode = "more-lines"     // than name and password
	CodeFileTooLarge       ProblemCode = "large"          // more than N KiB
	CodeNotPlainText       ProblemCode = "not-text"
	CodeNewerVersion       ProblemCode = "newer"        // made for a newer redhen
	CodeNewerImager        ProblemCode = "newer-imager" // made by one
	CodeNestedTooDeeply    ProblemCode = "nested"       // deeper than any settings file
	CodeInvalidTOMLLine    ProblemCode = "bad-line"     // of TOML
	CodeInvalidYAML        ProblemCode = "bad-rest"     // YAML from here on
	CodeUnrelatedYAML      ProblemCode = "foreign"      // YAML with nothing of ours
	CodeInvalidScriptLine  ProblemCode = "bad-script"   // the Wi-Fi line of a script
	CodeUnknownFile        ProblemCode = "unknown-file" // its name looks like ours
)

// What can be wrong with the card or with what is kept.
const (
	CodeReadFailed          ProblemCode = "unread"     // a file cannot be read
	CodeListFailed          ProblemCode = "unlisted"   // the files cannot be listed
	CodeWipeFailed          ProblemCode = "not-wiped"  // secrets are still in the file
	CodeCmdlineRepairFailed ProblemCode = "line-end"   // the kernel's command line could not be mended
	CodeStoreCorrupt        ProblemCode = "damaged"    // what was kept from before
	CodeStoreWriteFailed    ProblemCode = "not-listed" // what was read could not be kept
)

// String names place, code and facts, for a log.
func (p Problem) String() string {
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ", line %d", p.Line)
		}
		b.WriteString(": ")
	}
	b.WriteString(string(p.Code))
	if p.Field != "" {
		fmt.Fprintf(&b, " field=%s", p.Field)
	}
	if p.Network != "" {
		fmt.Fprintf(&b, " network=%q", p.Network)
	}
	if p.N != 0 {
		fmt.Fprintf(&b, " n=%d", p.N)
	}
	return b.String()
}

// problemList collects what one file had.
type problemList struct {
	file        string
	list        []Problem
	settingLost bool // a setting was lost

	// ambiguousLines are the lines whose letters may be others: the file does not say in which code
	// it is.
	ambiguousLines map[int]bool
}

func (p *problemList) hasAmbiguousEncoding(line int) bool { return p.ambiguousLines[line] }

// hasStrayLineBetween reports whether a line between two belongs to nothing: it may be a password.
func (p *problemList) hasStrayLineBetween(from, to int) bool {
	return slices.ContainsFunc(p.list, func(x Problem) bool {
		return from < x.Line && x.Line < to && (x.Code == CodeUnknownKey || x.Code == CodeInvalidTOMLLine || x.Code == CodeMissingSSID)
	})
}

func (p *problemList) addLostSetting(x Problem) {
	p.settingLost, x.SettingLost = true, true
	p.add(x)
}

func (p *problemList) add(x Problem) {
	if len(p.list) < maxProblems {
		x.File = p.file
		p.list = append(p.list, x)
	}
}
