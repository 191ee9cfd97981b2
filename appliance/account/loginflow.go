package account

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"time"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// LoginFlowLifetime is how long a person has to answer an app that knocks.
	LoginFlowLifetime = 20 * time.Minute
	// appPasswordCollectWindow is how long after that answer the app can collect its password.
	appPasswordCollectWindow = 10 * time.Minute
	// maxLoginFlowClockSkew is how far the date of the box that made a link may be ahead.
	maxLoginFlowClockSkew = 5 * time.Minute
)

// LoginFlow is an app that asks to be let in, by the "login flow v2" of Nextcloud's developer manual.
//
// No box remembers one, so the app and the browser may be at different houses, and any of them
// may restart. The app gets a token from which its password follows by a hash: the token is as
// secret as that password. The browser gets a link that has only what checks the password. A
// person's yes stores that as a device of theirs, and the app collects at any box whose it is.
//
// The link is not signed: anybody may knock, under any name, and so gains nothing by forging one.
type LoginFlow struct {
	AppName string // see AppName
	Expires time.Time

	passwordHash [32]byte // of the password
}

// StartLoginFlow begins a log-in for the app that sends this User-Agent. Both texts can stand in an address.
func (a *Authenticator) StartLoginFlow(userAgent string) (token, link string) {
	token = rand.Text() + rand.Text()
	passwordHash := hashAppPassword(appPasswordFromToken(token))
	b := binary.BigEndian.AppendUint32(passwordHash[:], uint32(a.cfg.CircleTime().Add(LoginFlowLifetime).Unix()))
	return token, base64.RawURLEncoding.EncodeToString(append(b, AppName(userAgent)...))
}

func appPasswordFromToken(token string) string {
	sum := sha256.Sum256([]byte("redhen app token\x00" + token))
	return formatAppPassword(sum[:])
}

// ParseLoginFlow reads the text of a link. The errors are ErrCodeMalformed, and ErrCodeExpired with what it says.
func (a *Authenticator) ParseLoginFlow(link string) (k LoginFlow, err error) {
	const nameOffset = sha256.Size + 4
	b, err := base64.RawURLEncoding.Strict().DecodeString(link)
	if err != nil || len(b) <= nameOffset {
		return LoginFlow{}, ErrCodeMalformed
	}
	k = LoginFlow{AppName: string(b[nameOffset:]), Expires: time.Unix(int64(binary.BigEndian.Uint32(b[sha256.Size:])), 0), passwordHash: [32]byte(b)}
	switch left := k.Expires.Sub(a.cfg.CircleTime()); {
	case !isValidAppName(k.AppName), left > LoginFlowLifetime+maxLoginFlowClockSkew:
		return LoginFlow{}, ErrCodeMalformed
	case left < 0:
		return k, ErrCodeExpired
	}
	return k, nil
}

// isValidAppName reports whether AppName could have made a name.
func isValidAppName(name string) bool {
	return name == sanitizeText(name) && name == truncateWithEllipsis(name, maxAppNameLen+len(" ()"))
}

// ID is the same for all links that would let in the same password.
func (k LoginFlow) ID() [16]byte {
	sum := sha256.Sum256(append([]byte("redhen knock\x00"), k.passwordHash[:]...))
	return [16]byte(sum[:])
}

// AppPassword is what lets the app in. It serves Basic alone: Digest needs the password itself.
func (k LoginFlow) AppPassword() circlestate.AppPassword {
	id := k.ID()
	r := appPasswordRecord{Format: recordFormatVersion, PasswordHash: k.passwordHash}
	return circlestate.AppPassword{ID: hex.EncodeToString(id[:8]), Name: k.AppName, PasswordRecord: wire.MustMarshal(r)}
}

// CollectAppPassword returns what the app with this token logs in with: in the minutes after a person's
// yes, and once at this box. Until then, and ever after, the error is ErrUnknownAccount.
func (a *Authenticator) CollectAppPassword(token string) (login, password string, err error) {
	password = appPasswordFromToken(strings.TrimSpace(token))
	var device circlestate.AppPassword
	err = a.readCircleState(func(v circlestate.View) {
		for _, user := range v.Accounts() {
			if d, ok := FindAppPassword(user.AppPasswords, password); ok {
				login, device = user.Name, d
			}
		}
	})
	if err != nil {
		return "", "", err
	}
	until := time.UnixMilli(device.Created).Add(appPasswordCollectWindow)
	if login == "" || a.cfg.CircleTime().After(until) || !a.collectedLoginFlows.tryUse(device.ID, until) {
		return "", "", ErrUnknownAccount
	}
	return login, password, nil
}
