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
	// KnockLife is how long a person has to answer an app that knocks.
	KnockLife = 20 * time.Minute
	// collectLife is how long after that answer the app can collect its password.
	collectLife = 10 * time.Minute
	// knockSkew is how far the date of the box that made a link may be ahead.
	knockSkew = 5 * time.Minute
)

// Knock is an app that asks to be let in, by the "login flow v2" of Nextcloud's developer manual.
//
// No box remembers one, so the app and the browser may be at different houses, and any of them
// may restart. The app gets a token from which its password follows by a hash: the token is as
// secret as that password. The browser gets a link that has only what checks the password. A
// person's yes stores that as a device of theirs, and the app collects at any box whose it is.
//
// The link is not signed: anybody may knock, under any name, and so gains nothing by forging one.
type Knock struct {
	App   string // see AppName
	Until time.Time

	sum [32]byte // of the password
}

// Knock begins a log-in for the app that sends this User-Agent. Both texts can stand in an address.
func (a *Accounts) Knock(userAgent string) (token, link string) {
	token = rand.Text() + rand.Text()
	sum := deviceSum(passwordOf(token))
	b := binary.BigEndian.AppendUint32(sum[:], uint32(a.cfg.Date().Add(KnockLife).Unix()))
	return token, base64.RawURLEncoding.EncodeToString(append(b, AppName(userAgent)...))
}

func passwordOf(token string) string {
	sum := sha256.Sum256([]byte("redhen app token\x00" + token))
	return spellDevicePassword(sum[:])
}

// OpenKnock reads the text of a link. The errors are ErrCodeText, and ErrCodeLate with what it says.
func (a *Accounts) OpenKnock(link string) (k Knock, err error) {
	const name = sha256.Size + 4
	b, err := base64.RawURLEncoding.Strict().DecodeString(link)
	if err != nil || len(b) <= name {
		return Knock{}, ErrCodeText
	}
	k = Knock{App: string(b[name:]), Until: time.Unix(int64(binary.BigEndian.Uint32(b[sha256.Size:])), 0), sum: [32]byte(b)}
	switch left := k.Until.Sub(a.cfg.Date()); {
	case !fitsApp(k.App), left > KnockLife+knockSkew:
		return Knock{}, ErrCodeText
	case left < 0:
		return k, ErrCodeLate
	}
	return k, nil
}

// fitsApp reports whether AppName could have made a name.
func fitsApp(name string) bool {
	return name == plainText(name) && name == shorten(name, maxAppName+len(" ()"))
}

// ID is the same for all links that would let in the same password.
func (k Knock) ID() [16]byte {
	sum := sha256.Sum256(append([]byte("redhen knock\x00"), k.sum[:]...))
	return [16]byte(sum[:])
}

// Device is what lets the app in. It serves Basic alone: Digest needs the password itself.
func (k Knock) Device() circlestate.Device {
	id := k.ID()
	r := deviceRecord{Format: format, Sum: k.sum}
	return circlestate.Device{ID: hex.EncodeToString(id[:8]), Name: k.App, Record: wire.MustMarshal(r)}
}

// Collect returns what the app with this token logs in with: in the minutes after a person's
// yes, and once at this box. Until then, and ever after, the error is ErrUnknown.
func (a *Accounts) Collect(token string) (login, password string, err error) {
	password = passwordOf(strings.TrimSpace(token))
	var device circlestate.Device
	err = a.look(func(v circlestate.View) {
		for _, person := range v.Accounts() {
			if d, ok := DeviceWith(person.Devices, password); ok {
				login, device = person.Name, d
			}
		}
	})
	if err != nil {
		return "", "", err
	}
	until := time.UnixMilli(device.Created).Add(collectLife)
	if login == "" || a.cfg.Date().After(until) || !a.knocks.do(device.ID, until) {
		return "", "", ErrUnknown
	}
	return login, password, nil
}
