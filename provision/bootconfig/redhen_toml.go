package bootconfig

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/BurntSushi/toml"
)

// TOMLFormatVersion is the version of redhen.toml that EncodeTOML writes. A file with a higher version
// is read as far as it is understood.
const TOMLFormatVersion = 1

// EncodeTOML encodes the settings, including their secrets, as a redhen.toml. Parsing the result yields
// equal settings.
func EncodeTOML(s Settings) []byte { return encodeImportedSettings(importedSettings{Settings: s}) }

// ParseRedhenTOML parses a redhen.toml.
func ParseRedhenTOML(content []byte) (Settings, []Problem) {
	return parseWith(settingsFileName, content, func(b []byte, p *problemList) Settings { return parseImportedSettings(b, p).Settings })
}

// settingsFileName is the name of redhen's own settings file, and settingsFileHeader is the first line of
// that file.
const (
	settingsFileName   = "redhen.toml"
	settingsFileHeader = "# Settings of a redhen box, read when it starts. Lines that begin with # mean nothing."
)

// importedSettings is the content of the Store. It holds the settings, and the SHA-256 of each file
// that has been imported but not wiped.
type importedSettings struct {
	Settings
	fileChecksums   map[string]string
	daysSinceImport int // days that the box has run since a file was last imported
}

// tomlDocument is the structure of redhen.toml, with the fields in the order in which they are
// written.
type tomlDocument struct {
	TOMLFormatVersion int               `toml:"version"`
	CircleName        string            `toml:"circle,omitempty"`
	HouseName         string            `toml:"house,omitempty"`
	BoxName           string            `toml:"box,omitempty"`
	KeeperLogin       string            `toml:"keeper,omitempty"`
	Password          string            `toml:"password,omitempty"`
	JoinTicket        string            `toml:"ticket,omitempty"`
	InviterRoutes     []string          `toml:"ways,omitempty"`
	ClaimHash         string            `toml:"claim_hash,omitempty"`
	TimeZone          string            `toml:"time_zone,omitempty"`
	WifiCountry       string            `toml:"country,omitempty"`
	HotspotPassword   string            `toml:"setup_password,omitempty"`
	IPFS              string            `toml:"ipfs,omitempty"`
	IPFSBootstrap     []string          `toml:"ipfs_bootstrap,omitempty"`
	Mainline          string            `toml:"mainline,omitempty"`
	MainlineBootstrap []string          `toml:"mainline_bootstrap,omitempty"`
	ClaimBlocked      bool              `toml:"gift,omitempty"`
	DaysSinceImport   int               `toml:"kept_days,omitzero"`
	WifiNetworks      []tomlWifiEntry   `toml:"wifi,omitempty"`
	Reset             map[string]any    `toml:"reset,omitempty"`
	FileChecksums     map[string]string `toml:"seen,omitempty"`
}

type tomlWifiEntry struct {
	SSID       string `toml:"ssid,omitempty"`
	SSIDHex    string `toml:"ssid_hex,omitempty"`
	Passphrase string `toml:"passphrase,omitempty"`
	PMK        string `toml:"pmk,omitempty"`
	Hidden     bool   `toml:"hidden,omitempty"`
	Country    string `toml:"country,omitempty"`
}

func encodeImportedSettings(r importedSettings) []byte {
	o := tomlDocument{
		TOMLFormatVersion: TOMLFormatVersion, CircleName: r.CircleName, HouseName: r.HouseName, BoxName: r.BoxName, KeeperLogin: r.KeeperLogin, Password: string(r.KeeperPassword), JoinTicket: string(r.JoinTicket),
		ClaimHash: r.ClaimCodeHash, TimeZone: r.TimeZone, WifiCountry: r.WifiCountry, HotspotPassword: string(r.HotspotPassword), ClaimBlocked: r.ClaimBlocked, DaysSinceImport: r.daysSinceImport, FileChecksums: r.fileChecksums,
		IPFS: r.Directories.IPFS, IPFSBootstrap: strings.Fields(r.Directories.IPFSBootstrap),
		Mainline: r.Directories.Mainline, MainlineBootstrap: strings.Fields(r.Directories.MainlineBootstrap),
	}
	for _, w := range r.InviterRoutes {
		o.InviterRoutes = append(o.InviterRoutes, w.String())
	}
	for _, w := range r.WifiNetworks {
		t := tomlWifiEntry{SSID: w.SSID, Passphrase: string(w.Passphrase), PMK: string(w.PMK), Hidden: w.Hidden, Country: w.Country}
		if !utf8.ValidString(w.SSID) || strings.ContainsAny(w.SSID, escapedControlChars) {
			t.SSID, t.SSIDHex = "", hex.EncodeToString([]byte(w.SSID))
		}
		o.WifiNetworks = append(o.WifiNetworks, t)
	}
	if r.PasswordReset.Requested {
		o.Reset = map[string]any{"wanted": true}
		if r.PasswordReset.NewPassword != "" {
			o.Reset["password"] = string(r.PasswordReset.NewPassword)
		}
	}
	var b bytes.Buffer
	b.WriteString(settingsFileHeader + "\n")
	e := toml.NewEncoder(&b)
	e.Indent = ""
	if err := e.Encode(o); err != nil {
		panic(fmt.Sprintf("bootconfig: %v", err)) // TOML can encode every field of tomlDocument
	}
	return append(b.Bytes(), r.GiftHints.encode()...)
}

func parseImportedSettings(b []byte, p *problemList) (r importedSettings) {
	t, ok := parseLenientTOML(b, p, true)
	if !ok {
		return r
	}
	t.assignTopLevelPassword()
	r.GiftHints = parseGiftHints(b)
	if v, _ := t.take("version"); v.text != "" {
		if n, err := strconv.Atoi(v.text); err == nil && n > TOMLFormatVersion {
			p.add(Problem{LineNumber: v.lineNumber, Code: CodeNewerFormatVersion})
		}
	}
	if days, _ := t.take("kept_days"); days.text != "" {
		r.daysSinceImport, _ = strconv.Atoi(days.text)
	}
	t.takeBool("gift", &r.ClaimBlocked)
	ticket, claimHash := t.values["ticket"], t.values["claim_hash"]
	t.takeString("circle", checkName, &r.CircleName)
	t.takeString("house", checkName, &r.HouseName)
	t.takeString("box", checkName, &r.BoxName)
	t.takeString("keeper", checkLogin, &r.KeeperLogin)
	t.takeString("password", checkKeeperPassword, (*string)(&r.KeeperPassword))
	t.takeString("ticket", checkTicket, (*string)(&r.JoinTicket))
	r.InviterRoutes = t.takeInviterRoutes()
	t.takeString("claim_hash", checkSHA256Hex, &r.ClaimCodeHash)
	t.takeTimeZone("time_zone", &r.TimeZone)
	t.takeString("country", checkCountry, &r.WifiCountry)
	t.takeString("setup_password", checkHotspotPassword, (*string)(&r.HotspotPassword))
	r.Directories = t.takeDirectories()
	networks := t.takeNetworks()
	for _, reset := range t.takeTables("reset") {
		reset.takeBool("wanted", &r.PasswordReset.Requested)
		reset.takeString("password", checkKeeperPassword, (*string)(&r.PasswordReset.NewPassword))
		reset.reportUnknownKeys()
	}
	r.fileChecksums = t.takeFileChecksums()
	r.ClaimBlocked = r.ClaimBlocked || r.JoinTicket == "" && ticket.text != "" || r.ClaimCodeHash == "" && (claimHash.text != "" || t.hasUnrecognizedToken())
	t.reportUnknownKeys()
	for _, n := range networks {
		if n.Open() && p.hasStrayLineBetween(n.startLine, n.endLine) {
			p.addLostSetting(Problem{LineNumber: n.startLine, SSID: n.SSID, Code: CodePasswordMayBeInBadLine})
			continue
		}
		r.addWifi(n.WifiNetwork, p, n.startLine)
	}
	return r
}

// wifiWithLineRange is a Wi-Fi network with the range of lines that it occupies in the settings file.
// The range ends at the first line of the next network.
type wifiWithLineRange struct {
	WifiNetwork
	startLine, endLine int
}

// takeNetworks removes the Wi-Fi tables from t and returns the networks that are valid.
func (t *tomlTable) takeNetworks() (all []wifiWithLineRange) {
	for _, w := range t.takeTables("wifi") {
		if last := len(all) - 1; last >= 0 && w.has("ssid") {
			all[last].endLine = min(all[last].endLine, w.startLineNumber)
		}
		to := math.MaxInt
		if w.isInline {
			to = w.startLineNumber
		}
		if n, ok := readWifi(w, "passphrase"); ok {
			all = append(all, wifiWithLineRange{n, w.startLineNumber, to})
		}
		w.reportUnknownKeys()
	}
	return all
}

// hasUnrecognizedToken reports whether a line that was not understood contains a word that is long
// enough to be an invitation ticket or the hash of a claim code (the code that a user enters to
// become the box's keeper).
func (t *tomlTable) hasUnrecognizedToken() bool {
	for _, v := range t.values {
		if looksLikeToken(v.text) {
			return true
		}
	}
	return t.badLineHasToken
}

// looksLikeToken reports whether s is a single word that is long enough to be an invitation ticket
// or a hash.
func looksLikeToken(s string) bool { return len(s) >= 40 && !strings.Contains(s, " ") }

// readWifi parses a network from redhen.toml or rpi-preseed.toml. The two formats use different
// keys for the password, so the caller passes the key.
func readWifi(t *tomlTable, passwordKey string) (w WifiNetwork, ok bool) {
	t.takeString("ssid", checkSSID, &w.SSID)
	var raw string
	if t.takeString("ssid_hex", checkTextLength, &raw); raw != "" {
		b, err := hex.DecodeString(raw)
		if s, code := checkSSID(string(b)); err != nil || code != "" {
			t.problems.addLostSetting(Problem{LineNumber: t.startLineNumber, Code: CodeInvalidHexSSID})
		} else {
			w.SSID = s
		}
	}
	ok = t.takeWifiPassword(passwordKey, &w)
	ok = t.takeWifiPassword("pmk", &w) && ok
	t.takeBool("hidden", &w.Hidden)
	t.takeString("country", checkCountry, &w.Country)
	switch {
	case w.SSID == "":
		t.problems.addLostSetting(Problem{LineNumber: t.startLineNumber, Code: CodeMissingSSID})
		return w, false
	case ok && w.Open() && t.acceptsKeyAliases && (t.hasBadLine || len(t.values) > 0): // the line that was not understood may be the password
		t.problems.addLostSetting(Problem{LineNumber: t.startLineNumber, SSID: w.SSID, Code: CodePasswordMayBeInBadLine})
		return w, false
	}
	return w, ok
}

// takeInviterRoutes removes the "ways" key from t and parses its value, a list of addresses at which the
// inviting box can be reached. An invalid entry does not affect the others.
func (t *tomlTable) takeInviterRoutes() (all []InviterRoute) {
	v, present := t.take("ways")
	list, isList := v.listOrTable.([]any)
	if present && !isList && !v.isMissing {
		t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + "ways", Code: CodeWrongType})
	}
	for i, x := range list {
		if i == MaxInviterRoutes {
			t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + "ways", Code: CodeTooManyRoutes, LimitOrIndex: MaxInviterRoutes})
			break
		}
		text, _ := x.(string)
		w, ok := parseInviterRoute(text)
		if !ok {
			t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + "ways", Code: CodeInvalidRoute, LimitOrIndex: i + 1})
			continue
		}
		all = append(all, w)
	}
	return all
}

// takeFileChecksums parses the checksums of the imported files.
func (t *tomlTable) takeFileChecksums() map[string]string {
	m := map[string]string{}
	for _, seen := range t.takeTables("seen") {
		for _, name := range slices.Sorted(maps.Keys(seen.values)) {
			var sum string
			if seen.takeString(name, checkSHA256Hex, &sum); sum != "" && len(m) < 2*len(knownFormats()) {
				m[name] = sum
			}
		}
	}
	return m
}

func checkTextLength(s string) (string, ProblemCode) {
	if len(s) > maxTextLen {
		return "", CodeTextTooLong
	}
	return s, ""
}
