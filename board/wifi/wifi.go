// Package wifi keeps a box on one of the Wi-Fi networks that it knows: it looks for
// them, joins the best, and comes back when the network was away.
//
// It joins open networks, and WPA2 and WPA3 by radios whose chip does the handshake
// itself (most Raspberry Pis), by the kernel alone. Hidden networks, and radios that
// leave the handshake to the host, are for Debian's wpa_supplicant, where that is there.
// While there is neither a known network nor a cable, it has a network of the box's own
// opened, on which people say what to join. Networks with a user name are told as such.
package wifi

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha1"
	"encoding/hex"
	"errors"
)

// Network is one that the box may join. Without a key it is open.
type Network struct {
	SSID       string // 1–32 bytes, of any kind
	Passphrase string // 8–63 bytes; or
	PMK        string // 64 hex digits: the key made of passphrase and SSID, used as it is
	Hidden     bool   // does not announce itself
	Country    string // two capital letters; empty: not known
}

// IsOpen reports whether the network has no key.
func (n Network) IsOpen() bool { return n.Passphrase == "" && n.PMK == "" }

// PairwiseMasterKey returns the pairwise master key (IEEE 802.11i, H.4), nil for an open network.
func (n Network) PairwiseMasterKey() ([]byte, error) {
	switch {
	case n.PMK != "":
		key, err := hex.DecodeString(n.PMK)
		if err != nil || len(key) != 32 {
			return nil, errors.New("wifi: a ready-made key is not 64 hex digits")
		}
		return key, nil
	case n.Passphrase != "":
		return pbkdf2.Key(sha1.New, n.Passphrase, []byte(n.SSID), 4096, 32)
	}
	return nil, nil
}

// Security is how a network that is seen is locked.
type Security uint8

// Kinds of locks.
const (
	SecurityOpen       Security = iota
	SecurityWPA2                // with a password; WPA2 and WPA3 side by side count as WPA2
	SecurityWPA3                // with a password, by a handshake that only the newest radios do
	SecurityEnterprise          // with a user name, too
)

// ScanResult is a network in reach.
type ScanResult struct {
	SSID     string
	Security Security
	Signal   int // hundredths of dBm: -4000 is near, -8500 far
}

// Link is what the radio is joined to.
type Link struct {
	SSID       string // empty: nothing
	Signal     int    // as in Seen
	AuthFailed bool   // what Join began has come to nothing: most often the key is wrong
}

// Radio is a Wi-Fi interface; what it cannot do it refuses with ErrUnsupportedHandshake.
type Radio interface {
	// Scan looks around; it may take some seconds.
	Scan(ctx context.Context) ([]ScanResult, error)
	// Join begins to join a network that is locked so. Link tells when it has.
	Join(n Network, security Security) error
	// Leave ends what Join began.
	Leave() error
	Link() (Link, error)
	SetCountry(code string) error
}

// ErrUnsupportedHandshake says that neither the radio nor a program that is here can do the handshake.
var ErrUnsupportedHandshake = errors.New("the radio needs help that is not here")

// ErrNoFirmware says that the board has a radio, which does not start.
var ErrNoFirmware = errors.New("the radio has no firmware")

// JoinFailure says why a known network is not joined, for those who have sentences for it.
type JoinFailure string

// The troubles.
const (
	NoFailure                   JoinFailure = ""
	FailureNotInRange           JoinFailure = "absent"      // it is not in reach
	FailureRejected             JoinFailure = "refused"     // it does not let the box in: most often the password is wrong
	FailureWPA3Unsupported      JoinFailure = "too-new"     // WPA3 only, and nothing here can do that
	FailureEnterpriseNetwork    JoinFailure = "for-people"  // it asks for a user name
	FailureWPA3NeedsPassphrase  JoinFailure = "no-password" // WPA3 only, and of the password only the key is known that WPA2 makes of it
	FailureHandshakeUnsupported JoinFailure = "unable"      // the radio cannot do that by itself
	FailureWPA3Rejected         JoinFailure = "refused-new" // WPA3 only: the password is wrong, or the router wants a later kind than the radio has
	FailureNoFirmware           JoinFailure = "no-firmware" // the radio does not start; of no network in particular
)

// State is how it stands.
type State struct {
	Link            Link
	Failure         JoinFailure  // while Link is empty: with Network
	Network         string       // the one that was tried last
	VisibleNetworks []ScanResult // in reach, the nearest first, each once
	HotspotSSID     string       // name of the box's own network, while that is open
}

// Hotspot is the network that a box opens itself.
type Hotspot interface {
	Name() string
	// Run has it open until ctx ends.
	Run(ctx context.Context) error
	// NumClients is how many are on it.
	NumClients() int
}
