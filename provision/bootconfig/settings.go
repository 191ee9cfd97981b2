// Package bootconfig reads the initial settings that an SD card carries before its box
// first boots.
//
// The package accepts every format that users and Raspberry Pi Imager write. It imports the
// settings to the data partition once, and later wipes the secrets from the card. A card never
// prevents a box from booting: every defect is reported as a [Problem].
//
// A gift is a box that a member of a circle prepares for a friend. Its settings contain a ticket,
// which is an invitation to the circle, and the hash of a claim code. The friend enters that code
// to claim the box, that is, to become its keeper.
package bootconfig

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"math/big"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/provision/ident"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/text/translit"
)

// Limits on the input. Anything that exceeds a limit is omitted and reported as a Problem.
const (
	MaxFileSize        = 64 << 10 // bytes in one file
	MaxWifiNetworks    = 16       // Wi-Fi networks in one set of settings
	MaxInviterRoutes   = 16       // addresses of the inviting box in one Settings
	maxTextLen         = 256      // bytes in a text field without its own validation rule
	maxSSIDLen         = 32       // in bytes (IEEE 802.11)
	maxProblemsPerFile = 50       // problems reported for one file
)

// Secret is a string that is redacted in logs and by the fmt package. Convert it to string to use
// it.
type Secret string

// Format prints a placeholder instead of the secret, for every verb.
func (s Secret) Format(f fmt.State, _ rune) {
	if s != "" {
		fmt.Fprint(f, "secret")
	}
}

// WifiNetwork is a Wi-Fi network that the box may join. At most one of Passphrase and PMK is set. If
// neither is set, the network is open.
type WifiNetwork struct {
	SSID       string // 1–32 bytes; not necessarily UTF-8
	Passphrase Secret // 8–63 bytes
	PMK        Secret // PBKDF2 of passphrase and SSID in 64 lower-case hex digits; used as is
	Hidden     bool   // the network does not broadcast its SSID
	Country    string // two capital letters; empty means Settings.WifiCountry
}

// Open reports whether the network needs no password.
func (w WifiNetwork) Open() bool { return w.Passphrase == "" && w.PMK == "" }

// PasswordReset requests a new password for the keeper of this box. The request needs no
// authentication, because anyone who can put a file on the SD card has physical access to the box.
type PasswordReset struct {
	Requested   bool
	NewPassword Secret // if empty, the keeper sets it in the web UI, using a code from the box's screen
}

// InviterRoute is an address of the box that issued an invitation ticket, or of a box that relays
// to it. The ticket for a box that is given as a gift stays valid for weeks, during which addresses
// may change. A ticket has room for only three addresses, so Settings.InviterRoutes lists
// additional ones.
type InviterRoute struct {
	Box  ident.BoxID
	Addr netip.AddrPort
}

// String returns the route in the form that redhen.toml uses.
func (r InviterRoute) String() string { return string(r.Box) + "@" + r.Addr.String() }

// Settings holds the initial settings of a box. Every field is optional.
type Settings struct {
	CircleName      string // the circle to create if there is no JoinTicket for joining an existing one
	HouseName       string // like CircleName and BoxName, it satisfies [roster.ValidateName]
	BoxName         string
	KeeperLogin     string         // 1–32 characters from a–z 0–9 . - _
	KeeperPassword  Secret         // the password used when the circle CircleName is created; if empty, the keeper chooses it in the web UI
	JoinTicket      Secret         // an invitation to join a circle, in the form of [ticket.Ticket.Text]
	InviterRoutes   []InviterRoute // routes to the issuer of JoinTicket, in addition to those in the ticket
	ClaimCodeHash   string         // HashClaimCode of the printed code that a gift's recipient enters to become keeper
	TimeZone        string         // such as "Europe/Berlin"
	WifiCountry     string         // Wi-Fi regulatory country, as two capital letters
	WifiNetworks    []WifiNetwork  // in order of preference, with each SSID once
	ClaimBlocked    bool           // nobody may become keeper: the box is a gift whose ticket or claim code is unreadable
	HotspotPassword Secret         // 8–63 bytes; protects the Wi-Fi hotspot that the box opens while it has no network
	Directories     Directories
	PasswordReset   PasswordReset
	GiftHints       GiftHints
}

// IsZero reports whether no setting is present.
func (s Settings) IsZero() bool {
	return len(s.WifiNetworks) == 0 && s.equalExceptWifi(Settings{})
}

// equalExceptWifi compares all fields except the Wi-Fi networks.
func (s Settings) equalExceptWifi(o Settings) bool {
	return s.GiftHints.equal(o.GiftHints) && s.CircleName == o.CircleName && s.HouseName == o.HouseName && s.BoxName == o.BoxName && s.KeeperLogin == o.KeeperLogin &&
		s.JoinTicket == o.JoinTicket && s.KeeperPassword == o.KeeperPassword && slices.Equal(s.InviterRoutes, o.InviterRoutes) && s.ClaimCodeHash == o.ClaimCodeHash && s.TimeZone == o.TimeZone &&
		s.Directories == o.Directories && s.WifiCountry == o.WifiCountry && s.HotspotPassword == o.HotspotPassword && s.PasswordReset == o.PasswordReset && s.ClaimBlocked == o.ClaimBlocked
}

// Equal reports whether two sets of settings are the same.
func (s Settings) Equal(o Settings) bool {
	return s.equalExceptWifi(o) && slices.Equal(s.WifiNetworks, o.WifiNetworks)
}

// MergeOver returns s with its empty fields filled in from older. The result contains the networks
// of both, with those of s first. If both contain a network, the entry from s wins.
func (s Settings) MergeOver(older Settings) Settings {
	for _, f := range []struct {
		to   *string
		from string
	}{
		{&s.CircleName, older.CircleName}, {&s.HouseName, older.HouseName}, {&s.BoxName, older.BoxName}, {&s.KeeperLogin, older.KeeperLogin},
		{&s.ClaimCodeHash, older.ClaimCodeHash}, {&s.TimeZone, older.TimeZone}, {&s.WifiCountry, older.WifiCountry},
	} {
		if *f.to == "" {
			*f.to = f.from
		}
	}
	if s.JoinTicket == "" && s.GiftHints.equal(GiftHints{}) {
		s.GiftHints = older.GiftHints
	}
	if s.JoinTicket == "" {
		s.JoinTicket, s.InviterRoutes = older.JoinTicket, older.InviterRoutes
	}
	s.Directories = s.Directories.MergeOver(older.Directories)
	s.KeeperPassword = cmp.Or(s.KeeperPassword, older.KeeperPassword)
	s.HotspotPassword = cmp.Or(s.HotspotPassword, older.HotspotPassword)
	if !s.PasswordReset.Requested {
		s.PasswordReset = older.PasswordReset
	}
	s.ClaimBlocked = s.ClaimBlocked || older.ClaimBlocked && s.ClaimCodeHash == "" // a valid ClaimCodeHash in s clears the older ClaimBlocked
	s.WifiNetworks = slices.Clone(s.WifiNetworks)
	for _, w := range older.WifiNetworks {
		if len(s.WifiNetworks) < MaxWifiNetworks && !slices.ContainsFunc(s.WifiNetworks, func(x WifiNetwork) bool { return x.SSID == w.SSID }) {
			s.WifiNetworks = append(s.WifiNetworks, w)
		}
	}
	return s
}

// WithoutSecrets returns a copy of the settings without their secrets and the data that belongs to them:
// the ticket, the routes, the keys and the passwords.
func (s Settings) WithoutSecrets() Settings {
	s.JoinTicket, s.InviterRoutes, s.KeeperPassword, s.PasswordReset.NewPassword, s.ClaimCodeHash, s.HotspotPassword, s.ClaimBlocked = "", nil, "", "", "", "", false
	s.GiftHints = s.GiftHints.WithoutRoutes()
	s.WifiNetworks = slices.Clone(s.WifiNetworks)
	for i := range s.WifiNetworks {
		s.WifiNetworks[i].Passphrase, s.WifiNetworks[i].PMK = "", ""
	}
	return s
}

// HotspotSSID returns the name of the Wi-Fi hotspot that the box opens itself. The name is
// "redhen-" followed by four characters that are derived from the hotspot's password. It can
// therefore be computed in advance, and printed on the card that accompanies a box given as a gift.
func (s Settings) HotspotSSID() string {
	sum := sha256.Sum256([]byte("redhen setup\x00" + string(s.HotspotPassword)))
	return "redhen-" + strings.ToUpper(hex.EncodeToString(sum[:2]))
}

// hotspotPasswordAlphabet contains the characters of a generated hotspot password. No two of them
// look alike.
const hotspotPasswordAlphabet = "abcdefghjkmnpqrstuvwxyz23456789"

// NewHotspotPassword generates a random password for Settings.HotspotPassword. Its ten characters
// provide about 49 bits, which protect a network that exists for only minutes.
func NewHotspotPassword() Secret {
	b := make([]byte, 10)
	for i := range b {
		n, _ := rand.Int(rand.Reader, big.NewInt(int64(len(hotspotPasswordAlphabet)))) // never fails (crypto/rand, Go 1.24)
		b[i] = hotspotPasswordAlphabet[n.Int64()]
	}
	return Secret(b)
}

// NewClaimCode generates a random claim code of 40 bits, which the recipient of a box enters to
// become its keeper. The code has 8 letters and digits with a hyphen in the middle, and avoids
// characters that look alike.
func NewClaimCode() string {
	const alphabet = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789"
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	for i := range b {
		b[i] = alphabet[b[i]%32]
	}
	return string(b[:4]) + "-" + string(b[4:])
}

// HashClaimCode returns the form in which a Settings stores a claim code, the code that the recipient
// of a box enters to become its keeper. The result is 64 hex digits: the SHA-256 of the code in
// upper case, without spaces and hyphens. An empty code yields an empty string.
func HashClaimCode(code string) string {
	code = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '-' {
			return -1
		}
		return unicode.ToUpper(r)
	}, code)
	if code == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("redhen claim\x00" + code))
	return hex.EncodeToString(sum[:])
}

// MatchesClaimCode reports whether code, which a user entered to become the box's keeper, matches
// s.ClaimCodeHash. No code matches if that hash is empty.
func (s Settings) MatchesClaimCode(code string) bool {
	return s.ClaimCodeHash != "" && subtle.ConstantTimeCompare([]byte(s.ClaimCodeHash), []byte(HashClaimCode(code))) == 1
}

// The following functions validate the fields. Each returns either the normalized value or a code
// that says what is wrong with the value.

func checkName(s string) (string, ProblemCode) {
	s = strings.TrimSpace(roster.NormalizeName(s))
	if len(s) > roster.MaxNameLen {
		return "", CodeNameTooLong
	}
	if err := roster.ValidateName(s); err != nil {
		return "", CodeInvalidName
	}
	return s, ""
}

var (
	loginPattern    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9._-]{1,32}$`) })
	timeZonePattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^[A-Za-z0-9_+-]{1,32}(/[A-Za-z0-9_+-]{1,32}){0,3}$`)
	})
)

// checkLogin normalizes a login name. It also accepts a person's full name, and derives a login
// name from it.
func checkLogin(s string) (string, ProblemCode) {
	s = strings.TrimSpace(s)
	if login := strings.ToLower(s); !loginPattern().MatchString(login) {
		s = translit.LoginName(s)
	}
	s = strings.ToLower(s)
	if !loginPattern().MatchString(s) {
		return "", CodeInvalidLogin
	}
	return s, ""
}

func checkTicket(s string) (string, ProblemCode) {
	t, err := ticket.Parse(s)
	if err != nil {
		return "", CodeInvalidTicket
	}
	return t.Text(), ""
}

// parseInviterRoute parses the output of InviterRoute.String.
func parseInviterRoute(s string) (w InviterRoute, ok bool) {
	box, addr, _ := strings.Cut(s, "@")
	id, err := ident.ParseBoxID(box)
	if err != nil {
		return w, false
	}
	at, err := netip.ParseAddrPort(addr)
	return InviterRoute{id, at}, err == nil && at.Port() != 0 && at.Addr().Zone() == ""
}

func checkSHA256Hex(s string) (string, ProblemCode) {
	if s = strings.ToLower(s); !isHex(s, 64) {
		return "", CodeInvalidClaimHash
	}
	return s, ""
}

func checkTimeZone(s string) (string, ProblemCode) {
	if !timeZonePattern().MatchString(s) {
		return "", CodeInvalidTimeZone
	}
	return s, ""
}

// dropUnknownTimeZone clears *zone and reports a problem if the time zone database lacks the zone.
// It does nothing in a program that has no such database.
func (p *problemList) dropUnknownTimeZone(line int, field string, zone *string) {
	_, err := time.LoadLocation(*zone)
	if _, databaseErr := time.LoadLocation("Europe/Berlin"); err != nil && databaseErr == nil {
		*zone = ""
		p.add(Problem{LineNumber: line, Field: field, Code: CodeInvalidTimeZone}) // not a lost setting, which would mark stored settings as corrupt
	}
}

func checkCountry(s string) (string, ProblemCode) {
	s = strings.ToUpper(strings.Trim(norm.NFKC.String(s), ". "))
	if s != "00" && (len(s) != 2 || strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "") {
		return "", CodeInvalidCountry
	}
	if s == "UK" { // the common name; the Wi-Fi regulatory code is GB
		s = "GB"
	}
	return s, ""
}

func checkHotspotPassword(s string) (string, ProblemCode) {
	var w WifiNetwork
	if code := w.setPassword(s); code != "" || w.Passphrase == "" || strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }) {
		return "", CodeInvalidHotspotPassword
	}
	return s, ""
}

func checkKeeperPassword(s string) (string, ProblemCode) {
	if n := utf8.RuneCountInString(s); n < 8 || !utf8.ValidString(s) || strings.ContainsAny(s, escapedControlChars) {
		return "", CodeInvalidKeeperPassword
	}
	return checkTextLength(s)
}

func checkSSID(s string) (string, ProblemCode) {
	if len(s) == 0 || len(s) > maxSSIDLen {
		return "", CodeInvalidSSID
	}
	return s, ""
}

// WifiField identifies a field of a network's settings, so that a caller can report which field is
// invalid.
type WifiField string

// The fields of a network's settings.
const (
	WifiFieldSSID     WifiField = "name"
	WifiFieldPassword WifiField = "password"
	WifiFieldCountry  WifiField = "country"
)

// ParseCountry converts a country code, as a user typed it, to two capital letters.
func ParseCountry(s string) (country string, invalid WifiField) {
	country, code := checkCountry(s)
	if code != "" {
		return "", WifiFieldCountry
	}
	return country, ""
}

// NewWifiNetwork returns a network, or the field that is invalid. A key of 64 hex digits is used as is,
// and an empty key means an open network. The country may be empty.
func NewWifiNetwork(ssid, key, country string) (w WifiNetwork, invalid WifiField) {
	var code ProblemCode
	if w.SSID, code = checkSSID(ssid); code != "" {
		return WifiNetwork{}, WifiFieldSSID
	}
	if country != "" {
		if w.Country, code = checkCountry(country); code != "" {
			return WifiNetwork{}, WifiFieldCountry
		}
	}
	if w.setPassword(key) != "" {
		return WifiNetwork{}, WifiFieldPassword
	}
	return w, ""
}

// setPassword stores any kind of Wi-Fi password in the right field. A string of 64 hex digits is a
// precomputed key, and an empty string means an open network.
//
// Routers accept ASCII passwords (IEEE 802.11), and some accept umlauts. Typographic characters
// that an editor substitutes are converted back to the characters that the user typed.
func (w *WifiNetwork) setPassword(s string) (code ProblemCode) {
	s = strings.NewReplacer("‘", "'", "’", "'", "‚", "'", "‛", "'", "“", `"`, "”", `"`, "„", `"`, "‟", `"`, "\u00a0", " ", "\u202f", " ").Replace(s)
	if visible := strings.TrimFunc(s, func(r rune) bool { return unicode.Is(unicode.Cf, r) }); visible != "" {
		s = visible // drop invisible characters pasted from a chat or a web page
	}
	if strings.ContainsAny(s, "–—…") { // an editor may have substituted these, and what the user typed is ambiguous
		return CodeTypographicCharacter
	}
	switch lower := strings.ToLower(s); {
	case s == "":
		w.Passphrase, w.PMK = "", ""
	case isHex(lower, 64):
		w.Passphrase, w.PMK = "", Secret(lower)
	case len(s) >= 8 && len(s) <= 63 && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl):
		w.Passphrase, w.PMK = Secret(s), ""
	default:
		return CodeInvalidWifiPassword
	}
	return ""
}

func isHex(s string, n int) bool {
	return len(s) == n && !strings.ContainsFunc(s, func(r rune) bool { return !strings.ContainsRune("0123456789abcdef", r) })
}

// addWifi appends a network, or replaces an existing network that has the same SSID.
func (s *Settings) addWifi(w WifiNetwork, p *problemList, line int) {
	if i := slices.IndexFunc(s.WifiNetworks, func(x WifiNetwork) bool { return x.SSID == w.SSID }); i >= 0 {
		s.WifiNetworks[i] = w
		return
	}
	if len(s.WifiNetworks) == MaxWifiNetworks {
		p.addLostSetting(Problem{LineNumber: line, Code: CodeTooManyNetworks, LimitOrIndex: MaxWifiNetworks})
		return
	}
	s.WifiNetworks = append(s.WifiNetworks, w)
}
