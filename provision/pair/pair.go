// Package pair implements the protocol by which a box joins a circle with a ticket. The inviting
// box runs an [Inviter], the joining box calls [Join], and both display the same verification
// words.
//
// A ticket is an invitation that contains the inviter's addresses and a secret. The roster is the
// chain of signed changes that lists the boxes of the circle. A gift is a box that a member
// prepares for a friend; the giver is its keeper until the friend claims it. A format level is the
// version of the stored formats that a box can read.
//
// The messages are:
//
//	joiner  → hello         the ticket's ID and a nonce
//	inviter → challenge     proof of the secret, a nonce, and the circle's ID and name
//	joiner  → info request  proof of the secret, and the login name of the joiner's keeper
//	inviter → circle info   the houses, the keepers, and that login's account if it exists
//	joiner  → application   another proof, the joiner's details, and its signature of the
//	                        admission; for an existing account, also the keeper's
//	                        signature of the handshake
//	inviter → waiting       both sides display the same verification words
//	inviter → welcome       after a user's approval: the roster and the members' addresses
//
// A joiner that cannot read the circle's format level receives no welcome: see level.go.
//
// The connection is already authenticated with the keys of both boxes. A proof is an HMAC over
// those keys, so it is useless between any other two boxes. After a broken connection, the protocol
// restarts at the hello. The ticket is not used up before the welcome.
//
// A keeper whose house has burnt down can join with a new box under the existing account. The
// circle info contains the keeper's key, sealed (encrypted) with the account's password. The joiner
// decrypts the key and signs with it. The password therefore never leaves the joining box in any
// form, and the inviter knows that it was correct before any user is asked for approval. A sealed
// key allows offline password guessing, so only a box that has the ticket receives sealed keys, and
// it receives at most three.
package pair

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// ProtocolID is the libp2p protocol ID for pairing.
const ProtocolID = "/redhen/pair/1"

const (
	protocolVersion        = 2
	maxHelloSize           = 256
	maxChallengeSize       = 1 << 10
	maxApplicationSize     = 80 << 10
	maxOpaqueFieldSize     = 32 << 10 // for each of JoinApplication.NewAccountRecord and JoinApplication.SoftwareInfo
	maxWelcomeFrameSize    = 1 << 20  // for one frame of the Welcome message
	targetWelcomeFrameSize = 256 << 10
	maxWelcomeBoxes        = 2 * p2papi.MaxMembers // boxes in Welcome.BoxAddrs
	maxAddrsPerBox         = 16
)

// JoinApplication describes a joining box, its house and its keeper to the inviter.
type JoinApplication struct {
	BoxName          string            `cbor:"1,keyasint"`
	HouseID          ident.HouseID     `cbor:"2,keyasint,omitempty"` // an existing house; if empty, Join generates a new ID
	HouseName        string            `cbor:"3,keyasint,omitempty"` // may be empty for an existing house
	KeeperID         ident.AccountID   `cbor:"4,keyasint"`
	KeeperKey        ed25519.PublicKey `cbor:"5,keyasint"`
	KeeperName       string            `cbor:"6,keyasint,omitempty"`
	NewAccountRecord []byte            `cbor:"7,keyasint,omitempty"` // opaque account record of a new keeper; empty for an existing account
	SoftwareInfo     []byte            `cbor:"8,keyasint,omitempty"` // describes the joiner's software, see FormatLevel; set by Join
	JoinerTimeMillis int64             `cbor:"9,keyasint,omitempty"` // Unix milliseconds by the joiner's clock; set by Join

	// IsGift marks the box as one that a member prepared for a friend. Until the friend takes it
	// over, its keeper is the keeper of the inviting box. For such a box, Join fills in KeeperID
	// and KeeperKey, and KeeperName names the friend.
	IsGift bool `cbor:"10,keyasint,omitempty"`
}

func (a JoinApplication) validate() error {
	if len(a.NewAccountRecord) > maxOpaqueFieldSize || len(a.SoftwareInfo) > maxOpaqueFieldSize {
		return fmt.Errorf("application: %w", wire.ErrTooLarge)
	}
	if a.KeeperName != "" {
		return roster.ValidateName(a.KeeperName)
	}
	return nil
}

// Welcome is the data that a box receives when it is admitted.
type Welcome struct {
	CircleID      ident.CircleID
	CircleName    string
	RosterChanges []roster.Change // the circle's whole signed membership log, verified by Join
	ReplicaID     ident.ReplicaID // the new box's node ID in the circle-wide raft group
	BoxAddrs      map[ident.BoxID][]netip.AddrPort
	OpaquePayload []byte // opaque here; at most 1 MiB minus the size of the addresses
}

// helloMessage is the first message that a joining box sends to the inviting box.
type helloMessage struct {
	ProtocolVersion int      `cbor:"1,keyasint"`
	TicketID        string   `cbor:"2,keyasint"`
	Nonce           [16]byte `cbor:"3,keyasint"`
}

// challengeMessage is the inviting box's answer to a helloMessage. It proves that the inviting box
// knows the invitation's secret.
type challengeMessage struct {
	Nonce                [16]byte       `cbor:"1,keyasint"`
	SecretProof          []byte         `cbor:"2,keyasint"`
	CircleID             ident.CircleID `cbor:"3,keyasint"`
	CircleName           string         `cbor:"4,keyasint"`
	InviterBoxName       string         `cbor:"5,keyasint"` // name of the inviter's box
	JoinerRosterRevision uint64         `cbor:"6,keyasint,omitempty"`

	InviterKeeperID  ident.AccountID   `cbor:"7,keyasint,omitempty"` // keeper of the inviting box; set only if the invitation is for a gift box
	InviterKeeperKey ed25519.PublicKey `cbor:"8,keyasint,omitempty"`
}

// applicationMessage carries a joining box's JoinApplication, the signed membership change that
// admits the box, and a proof that the box knows the invitation's secret.
type applicationMessage struct {
	SecretProof        []byte `cbor:"1,keyasint"`
	EncodedApplication []byte `cbor:"2,keyasint"`           // wire encoding of the JoinApplication
	EncodedAdmission   []byte `cbor:"3,keyasint"`           // the encoded membership change that admits the joining box, signed by it
	KeeperSignature    []byte `cbor:"4,keyasint,omitempty"` // signature with the keeper's key; only for an existing account
}

// inviterReply is a message from the inviter. Exactly one field is set.
type inviterReply struct {
	RefusalCode        RefusalCode       `cbor:"1,keyasint,omitempty"`
	Challenge          *challengeMessage `cbor:"2,keyasint,omitempty"`
	IsAwaitingApproval bool              `cbor:"3,keyasint,omitempty"`
	Welcome            *welcomeHeader    `cbor:"4,keyasint,omitempty"`
	CircleInfo         *CircleInfo       `cbor:"5,keyasint,omitempty"`
	ReleaseFollows     bool              `cbor:"6,keyasint,omitempty"` // a software release follows on the stream; only if the joiner accepts one
}

// welcomeHeader is the first frame of an encoded Welcome. Frames of encoded membership changes
// follow it until RosterChangeCount changes have been sent.
type welcomeHeader struct {
	RosterChangeCount int                      `cbor:"1,keyasint"`
	ReplicaID         ident.ReplicaID          `cbor:"2,keyasint"`
	BoxAddrs          map[ident.BoxID][][]byte `cbor:"3,keyasint,omitempty"`
	OpaquePayload     []byte                   `cbor:"4,keyasint,omitempty"`
}

// deriveProofKey derives the HMAC key with which both boxes prove that they know an invitation's
// secret. The inviting box stores this key in place of the secret. The key is enough to verify a
// proof, but not enough to reconstruct the invitation.
func deriveProofKey(s ticket.Secret) [32]byte {
	return sha256.Sum256(append([]byte("redhen pair key\x00"), s[:]...))
}

// handshakeTranscript is the handshake data over which a box computes an HMAC, to prove that it knows the
// invitation's secret.
type handshakeTranscript struct {
	Role         string      `cbor:"1,keyasint"`
	InviterID    ident.BoxID `cbor:"2,keyasint"`
	JoinerID     ident.BoxID `cbor:"3,keyasint"`
	JoinerNonce  [16]byte    `cbor:"4,keyasint"`
	InviterNonce [16]byte    `cbor:"5,keyasint"`
	Body         []byte      `cbor:"6,keyasint"` // the encoded remaining content of the messages
}

func (t handshakeTranscript) mac(key [32]byte) []byte {
	m := hmac.New(sha256.New, key[:])
	m.Write(wire.MustMarshal(t))
	return m.Sum(nil)
}

func (c challengeMessage) encodeWithoutProof() []byte {
	c.SecretProof = nil
	return wire.MustMarshal(c)
}

func (a applicationMessage) encodeWithoutProof() []byte {
	a.SecretProof = nil
	return wire.MustMarshal(a)
}

// verificationWords returns the words that the inviting and the joining box both display for their
// users to compare. The words depend on key, which is derived from the invitation's secret, and on
// both box IDs. Another box with a copy of the invitation therefore displays different words.
func verificationWords(key [32]byte, inviter, joiner ident.BoxID) []VerificationWord {
	sum := handshakeTranscript{Role: "words", InviterID: inviter, JoinerID: joiner}.mac(key)
	words := make([]VerificationWord, 4)
	for i := range words {
		words[i] = verificationWordAt(sum[i])
	}
	return words
}

// VerificationWords returns the words that both ends of a pairing with the given ticket display.
func VerificationWords(ticketID string, inviter, joiner ident.BoxID) []VerificationWord {
	return verificationWords(sha256.Sum256([]byte(ticketID)), inviter, joiner)
}

// writeWelcome sends w in frames of bounded size, however long the membership log in
// w.RosterChanges is.
func writeWelcome(s p2papi.Stream, w Welcome) error {
	head := welcomeHeader{RosterChangeCount: len(w.RosterChanges), ReplicaID: w.ReplicaID, OpaquePayload: w.OpaquePayload, BoxAddrs: map[ident.BoxID][][]byte{}}
	for box, addrs := range w.BoxAddrs {
		for _, a := range addrs[:min(len(addrs), maxAddrsPerBox)] {
			raw, _ := a.MarshalBinary() // never fails
			head.BoxAddrs[box] = append(head.BoxAddrs[box], raw)
		}
	}
	if err := wire.Write(s, inviterReply{Welcome: &head}); err != nil {
		return err
	}
	for changes := w.RosterChanges; len(changes) > 0; {
		var frame [][]byte
		for size := 0; len(changes) > 0 && size < targetWelcomeFrameSize; changes = changes[1:] {
			raw := roster.Encode(changes[0])
			frame = append(frame, raw)
			size += len(raw)
		}
		if err := wire.Write(s, frame); err != nil {
			return err
		}
	}
	return nil
}

// readWelcome reads what writeWelcome wrote. It checks only the encoding and the limits.
func readWelcome(s p2papi.Stream, head welcomeHeader) (Welcome, error) {
	w := Welcome{ReplicaID: head.ReplicaID, OpaquePayload: head.OpaquePayload, BoxAddrs: map[ident.BoxID][]netip.AddrPort{}}
	if head.RosterChangeCount < 0 || head.RosterChangeCount > roster.MaxChainLength || len(head.BoxAddrs) > maxWelcomeBoxes {
		return w, errors.New("welcome message exceeds the limits")
	}
	for box, addrs := range head.BoxAddrs {
		if _, err := ident.ParseBoxID(string(box)); err != nil || len(addrs) > maxAddrsPerBox {
			return w, errors.New("welcome with bad addresses")
		}
		for _, raw := range addrs {
			var a netip.AddrPort
			if err := a.UnmarshalBinary(raw); err != nil {
				return w, fmt.Errorf("welcome with bad addresses: %w", err)
			}
			w.BoxAddrs[box] = append(w.BoxAddrs[box], a)
		}
	}
	for len(w.RosterChanges) < head.RosterChangeCount {
		var frame [][]byte
		if err := wire.Read(s, maxWelcomeFrameSize, &frame); err != nil {
			return w, err
		}
		if len(frame) == 0 || len(w.RosterChanges)+len(frame) > head.RosterChangeCount {
			return w, errors.New("welcome with a wrong number of changes")
		}
		for _, raw := range frame {
			c, err := roster.Decode(raw)
			if err != nil {
				return w, err
			}
			w.RosterChanges = append(w.RosterChanges, c)
		}
	}
	return w, nil
}
