// Package seed is the settings that a card carries before its box first starts:
// read in every format that people and Raspberry Pi Imager write, taken over to
// the data partition once, and then wiped of secrets. Nothing in it ever keeps a
// box from starting: what is broken becomes a Problem.
package seed

import (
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
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/translit"
	"redhen/provision/ticket"
)

// Limits of what is read. What is over a limit is left out with a Problem.
const (
	MaxFileSize = 64 << 10 // bytes of one file
	MaxNetworks = 16       // Wi-Fi networks of one seed
	MaxRoutes   = 16       // ways to the inviter of one seed
	maxTextLen  = 256      // bytes of a text field without a rule of its own
	maxSSIDLen  = 32       // bytes (IEEE 802.11)
	maxProblems = 50       // of one file
)

// Secret is a text that no log and no %v shows. Convert it to string to use it.
type Secret string

// Format prints no secret, whatever the verb.
func (s Secret) Format(f fmt.State, _ rune) {
	if s != "" {
		fmt.Fprint(f, "secret")
	}
}

// Wifi is one network that the box may join. A network without Passphrase and
// PMK is open; at most one of the two is set.
type Wifi struct {
	SSID       string // 1–32 bytes; need not be UTF-8
	Passphrase Secret // 8–63 bytes
	PMK        Secret // 64 lower-case hex digits: the key that PBKDF2 makes of passphrase and SSID, used as it is
	Hidden     bool   // does not announce itself
	Country    string // two capital letters, empty: Seed.Country
}

// Open reports whether the network has no key.
func (w Wifi) Open() bool { return w.Passphrase == "" && w.PMK == "" }

// PasswordReset asks for a new password of this box's keeper. Who can put a file on the
// card holds the box in hand.
type PasswordReset struct {
	Requested   bool
	NewPassword Secret // empty: the keeper sets one on the box's page, with the code on its screen
}

// Route is an address of the inviter's box, or of one that relays to it: a gift's ticket
// lives for weeks and carries only three addresses.
type Route struct {
	Box  ident.BoxID
	Addr netip.AddrPort
}

// String returns the way as it stands in redhen.toml.
func (w Route) String() string { return string(w.Box) + "@" + w.Addr.String() }

// Seed is the settings. Every field may be empty: a seed says as much as it says.
type Seed struct {
	CircleName      string // name of the circle to begin, when there is no ticket
	HouseName       string // roster.ValidateName holds for Circle, House and Box
	BoxName         string
	KeeperLogin     string  // login of the keeper: 1–32 of a–z 0–9 . - _
	KeeperPassword  Secret  // of the keeper, for Circle; empty: the keeper chooses it on the box's page
	Ticket          Secret  // gift ticket as ticket.Text
	Routes          []Route // to the box that made Ticket, beside those in it
	ClaimHash       string  // HashClaimCode of the claim code on the gift card
	TimeZone        string  // "Europe/Berlin"
	Country         string  // two capital letters: where the radio is
	Wifi            []Wifi  // best first, each SSID once
	ClaimBlocked    bool    // it was meant for somebody, but its ticket or code could not be read: nobody may claim it
	HotspotPassword Secret  // password of the network that the box opens itself while it is on no other, 8–63 bytes
	PasswordReset   PasswordReset
}

// IsZero reports whether the seed says nothing.
func (s Seed) IsZero() bool {
	return len(s.Wifi) == 0 && s.equalExceptWifi(Seed{})
}

// equalExceptWifi compares all but the networks.
func (s Seed) equalExceptWifi(o Seed) bool {
	return s.CircleName == o.CircleName && s.HouseName == o.HouseName && s.BoxName == o.BoxName && s.KeeperLogin == o.KeeperLogin &&
		s.Ticket == o.Ticket && s.KeeperPassword == o.KeeperPassword && slices.Equal(s.Routes, o.Routes) && s.ClaimHash == o.ClaimHash && s.TimeZone == o.TimeZone &&
		s.Country == o.Country && s.HotspotPassword == o.HotspotPassword && s.PasswordReset == o.PasswordReset && s.ClaimBlocked == o.ClaimBlocked
}

// Equal reports whether two seeds say the same.
func (s Seed) Equal(o Seed) bool { return s.equalExceptWifi(o) && slices.Equal(s.Wifi, o.Wifi) }

// MergeOver returns s with what older says where s says nothing. Networks of both are
// kept, those of s first; for a network that both name, what s says holds.
func (s Seed) MergeOver(older Seed) Seed {
	for _, f := range []struct {
		to   *string
		from string
	}{
		{&s.CircleName, older.CircleName}, {&s.HouseName, older.HouseName}, {&s.BoxName, older.BoxName}, {&s.KeeperLogin, older.KeeperLogin},
		{&s.ClaimHash, older.ClaimHash}, {&s.TimeZone, older.TimeZone}, {&s.Country, older.Country},
	} {
		if *f.to == "" {
			*f.to = f.from
		}
	}
	if s.Ticket == "" {
		s.Ticket, s.Routes = older.Ticket, older.Routes
	}
	if s.KeeperPassword == "" {
		s.KeeperPassword = older.KeeperPassword
	}
	if s.HotspotPassword == "" {
		s.HotspotPassword = older.HotspotPassword
	}
	if !s.PasswordReset.Requested {
		s.PasswordReset = older.PasswordReset
	}
	s.ClaimBlocked = s.ClaimBlocked || older.ClaimBlocked && s.ClaimHash == "" // a code that can be read mends it
	s.Wifi = slices.Clone(s.Wifi)
	for _, w := range older.Wifi {
		if len(s.Wifi) < MaxNetworks && !slices.ContainsFunc(s.Wifi, func(x Wifi) bool { return x.SSID == w.SSID }) {
			s.Wifi = append(s.Wifi, w)
		}
	}
	return s
}

// WithoutSecrets returns the seed without its secrets, and what belongs to them: no ticket, no
// ways, no keys, no password.
func (s Seed) WithoutSecrets() Seed {
	s.Ticket, s.Routes, s.KeeperPassword, s.PasswordReset.NewPassword, s.ClaimHash, s.HotspotPassword, s.ClaimBlocked = "", nil, "", "", "", "", false
	s.Wifi = slices.Clone(s.Wifi)
	for i := range s.Wifi {
		s.Wifi[i].Passphrase, s.Wifi[i].PMK = "", ""
	}
	return s
}

// HotspotSSID is the name of the network that the box opens itself: "redhen-" and four
// signs made of its password, so that who prints the gift card can know it.
func (s Seed) HotspotSSID() string {
	sum := sha256.Sum256([]byte("redhen setup\x00" + string(s.HotspotPassword)))
	return "redhen-" + strings.ToUpper(hex.EncodeToString(sum[:2]))
}

// hotspotPasswordAlphabet are those of a Seed.HotspotPassword: none looks like another.
const hotspotPasswordAlphabet = "abcdefghjkmnpqrstuvwxyz23456789"

// NewHotspotPassword draws a password for Seed.HotspotPassword: ten signs, about 49 bits, which guards a
// network that is open for minutes.
func NewHotspotPassword() Secret {
	b := make([]byte, 10)
	for i := range b {
		n, _ := rand.Int(rand.Reader, big.NewInt(int64(len(hotspotPasswordAlphabet)))) // never fails (crypto/rand, Go 1.24)
		b[i] = hotspotPasswordAlphabet[n.Int64()]
	}
	return Secret(b)
}

// NewClaimCode draws a claim code of 40 bits, without letters that look like others: 8 letters
// and digits with a hyphen.
func NewClaimCode() string {
	const alphabet = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789"
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	for i := range b {
		b[i] = alphabet[b[i]%32]
	}
	return string(b[:4]) + "-" + string(b[4:])
}

// HashClaimCode returns what a seed carries of a claim code: 64 hex digits, the
// SHA-256 of the code in capitals without spaces and hyphens. Empty gives empty.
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

// MatchesClaimCode reports whether code is the claim code of this seed. A seed without one
// is claimed by no code.
func (s Seed) MatchesClaimCode(code string) bool {
	return s.ClaimHash != "" && subtle.ConstantTimeCompare([]byte(s.ClaimHash), []byte(HashClaimCode(code))) == 1
}

// The rules of the fields. Each returns the value as it is kept, or says
// what is wrong with it.

func checkName(s string) (string, ProblemCode) {
	s = strings.TrimSpace(roster.NormalizeName(s))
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

// checkLogin takes the full name of a person, too.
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

// parseRoute reads what Route.String wrote.
func parseRoute(s string) (w Route, ok bool) {
	box, addr, _ := strings.Cut(s, "@")
	id, err := ident.ParseBoxID(box)
	if err != nil {
		return w, false
	}
	at, err := netip.ParseAddrPort(addr)
	return Route{id, at}, err == nil && at.Port() != 0 && at.Addr().Zone() == ""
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

func checkCountry(s string) (string, ProblemCode) {
	s = strings.ToUpper(strings.Trim(norm.NFKC.String(s), ". "))
	if s != "00" && (len(s) != 2 || strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "") {
		return "", CodeInvalidCountry
	}
	if s == "UK" { // as people there say; radios know no such country
		s = "GB"
	}
	return s, ""
}

func checkHotspotPassword(s string) (string, ProblemCode) {
	var w Wifi
	if code := w.setPassword(s); code != "" || w.Passphrase == "" || strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }) {
		return "", CodeInvalidHotspotPassword
	}
	return s, ""
}

func checkKeeperPassword(s string) (string, ProblemCode) {
	if n := utf8.RuneCountInString(s); n < 8 || len(s) > maxTextLen || !utf8.ValidString(s) || strings.ContainsAny(s, escapedControlChars) {
		return "", CodeInvalidKeeperPassword
	}
	return s, ""
}

func checkSSID(s string) (string, ProblemCode) {
	if len(s) == 0 || len(s) > maxSSIDLen {
		return "", CodeInvalidSSID
	}
	return s, ""
}

// WifiField is a part of a network's settings, for whoever says that it is wrong.
type WifiField string

// The parts of a network's settings.
const (
	WifiFieldSSID     WifiField = "name"
	WifiFieldPassword WifiField = "password"
	WifiFieldCountry  WifiField = "country"
)

// ParseCountry returns the two capital letters of a country as somebody typed it.
func ParseCountry(s string) (country string, invalid WifiField) {
	country, code := checkCountry(s)
	if code != "" {
		return "", WifiFieldCountry
	}
	return country, ""
}

// NewWifi returns a network, or which part of it is wrong. A key of 64 hex digits is used
// as it is; without one the network is open. The country may be empty.
func NewWifi(ssid, key, country string) (w Wifi, invalid WifiField) {
	var code ProblemCode
	if w.SSID, code = checkSSID(ssid); code != "" {
		return Wifi{}, WifiFieldSSID
	}
	if country != "" {
		if w.Country, code = checkCountry(country); code != "" {
			return Wifi{}, WifiFieldCountry
		}
	}
	if w.setPassword(key) != "" {
		return Wifi{}, WifiFieldPassword
	}
	return w, ""
}

// setPassword puts a password of any of the kinds in use where it belongs: 64 hex
// digits are a ready-made key, none is an open network.
//
// Routers take a password of ASCII (IEEE 802.11), and some umlauts; signs that an editor
// makes of others were typed as those.
func (w *Wifi) setPassword(s string) (code ProblemCode) {
	s = strings.NewReplacer("‘", "'", "’", "'", "‚", "'", "‛", "'", "“", `"`, "”", `"`, "„", `"`, "‟", `"`, "\u00a0", " ", "\u202f", " ").Replace(s)
	if visible := strings.TrimFunc(s, func(r rune) bool { return unicode.Is(unicode.Cf, r) }); visible != "" {
		s = visible // without what came along unseen, from a chat or a web page
	}
	if strings.ContainsAny(s, "–—…") { // of one hyphen or two, three points or one: nobody knows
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

// addWifi appends a network, or makes what is said now hold for one that is
// known by that name already.
func (s *Seed) addWifi(w Wifi, p *problemList, line int) {
	if i := slices.IndexFunc(s.Wifi, func(x Wifi) bool { return x.SSID == w.SSID }); i >= 0 {
		s.Wifi[i] = w
		return
	}
	if len(s.Wifi) == MaxNetworks {
		p.addLostSetting(Problem{Line: line, Code: CodeTooManyNetworks, N: MaxNetworks})
		return
	}
	s.Wifi = append(s.Wifi, w)
}
