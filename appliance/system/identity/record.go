package identity

import (
	"bytes"
	"crypto/ed25519"
	"path/filepath"
	"sync/atomic"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// Record is what a box must know about itself when its circle state cannot be read: its ID, its
// names and the members of its circle. The box signs the record with its key. A corrupt record is
// therefore ignored, and a record from before a factory reset, which replaces the key, is
// recognized as outdated.
type Record struct {
	Box            ident.BoxID   `cbor:"1,keyasint"`
	Name           string        `cbor:"2,keyasint,omitempty"` // as shown on the screen
	MDNSLabels     []string      `cbor:"3,keyasint,omitempty"` // mDNS labels on the local network
	ScreenLanguage string        `cbor:"4,keyasint,omitempty"` // language of the screen
	CircleMembers  []ident.BoxID `cbor:"5,keyasint,omitempty"`
}

const (
	identitySignaturePurpose = "redhen name plate"
	maxIdentityRecordSize    = 64 << 10 // bytes
)

// ReadRecord returns the identity record in a state directory, or the zero value if there
// is no valid record.
func ReadRecord(dir string) (p Record) {
	b, err := atomicfile.Read(filepath.Join(dir, statedir.SignedBoxInfoFile), maxIdentityRecordSize)
	sigStart := len(b) - ed25519.SignatureSize
	if err != nil || sigStart < 0 || wire.Unmarshal(b[:sigStart], &p) != nil || !ident.Verify(p.Box.PublicKey(), identitySignaturePurpose, b[:sigStart], b[sigStart:]) {
		return Record{}
	}
	return p
}

// Members returns the recorded members of the circle in the form that the p2p host takes.
func (r Record) Members() (list []p2papi.Member) {
	for _, box := range r.CircleMembers {
		list = append(list, p2papi.Member{Box: box})
	}
	return list
}

// RecordFile holds the current [Record] of a box. The zero value holds the zero record. It is safe for
// concurrent use.
type RecordFile struct{ current atomic.Pointer[Record] }

// Get returns the current record.
func (f *RecordFile) Get() Record {
	if p := f.current.Load(); p != nil {
		return *p
	}
	return Record{}
}

// Set replaces the current record in memory only.
func (f *RecordFile) Set(p Record) { f.current.Store(&p) }

// Write signs p and stores it in the state directory, unless it equals the current record.
func (f *RecordFile) Write(dir string, key ident.Key, p Record) error {
	b := wire.MustMarshal(p)
	if bytes.Equal(b, wire.MustMarshal(f.Get())) {
		return nil
	}
	if err := atomicfile.Replace(filepath.Join(dir, statedir.SignedBoxInfoFile), append(b, key.Sign(identitySignaturePurpose, b)...)); err != nil {
		return err
	}
	f.Set(p)
	return nil
}

// DisplayName returns the name of a box as its screen shows it.
func DisplayName(house, box string) string {
	if box == house {
		return house
	}
	return house + ", " + box
}
