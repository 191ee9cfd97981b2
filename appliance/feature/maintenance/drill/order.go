package drill

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	// OutageDuration is how long a house simulates an outage.
	OutageDuration = time.Minute
	// maxOutageOrderAge is how far the timestamp of an [OutageOrder] may differ, in either direction,
	// from the clock of the box that receives it.
	maxOutageOrderAge = 15 * time.Minute
	// outageCooldownPeriod is how long a house refuses to simulate another outage after one has ended.
	outageCooldownPeriod = 5 * time.Minute
)

// OutageOrder is a keeper's signed request that the boxes of a house simulate an outage.
type OutageOrder struct {
	CircleID        ident.CircleID `cbor:"1,keyasint"`
	HouseID         ident.HouseID  `cbor:"2,keyasint"`
	ID              [16]byte       `cbor:"3,keyasint"` // random for each drill
	IssuedAtMillis  int64          `cbor:"4,keyasint"` // milliseconds since the Unix epoch
	KeeperPublicKey []byte         `cbor:"5,keyasint"` // the keeper's public key
	Sig             []byte         `cbor:"6,keyasint,omitempty"`
}

// The signature purposes prevent a signature from being accepted for another kind of message.
const (
	orderSignaturePurpose  = "redhen fire drill order"
	reportSignaturePurpose = "redhen fire drill report"
)

func (o OutageOrder) signedBytes() []byte {
	o.Sig = nil
	return wire.MustMarshal(o)
}

func (o *OutageOrder) sign(key ident.Key) {
	o.KeeperPublicKey = key.Public()
	o.Sig = key.Sign(orderSignaturePurpose, o.signedBytes())
}

// Errors with which a box rejects an [OutageOrder], a keeper's request to simulate an outage.
var (
	errUnauthorizedOrder = errors.New("the order is not from a keeper of this circle")
	errStaleOrder        = errors.New("the order is old, or the clocks differ")
	errWrongHouse        = errors.New("the order is for another house")
)

// check returns the reason why the box self must reject the order, or nil if the order is valid.
func (o OutageOrder) check(r *roster.State, self ident.BoxID, now time.Time) error {
	me, _ := r.Box(self)
	age := now.Sub(time.UnixMilli(o.IssuedAtMillis))
	switch {
	case o.CircleID != r.Circle() || !isKeeperKey(r, o.KeeperPublicKey) || !ident.Verify(o.KeeperPublicKey, orderSignaturePurpose, o.signedBytes(), o.Sig):
		return errUnauthorizedOrder
	case !r.IsActive(self) || me.House != o.HouseID:
		return errWrongHouse
	case age.Abs() > maxOutageOrderAge:
		return errStaleOrder
	}
	return nil
}

// isKeeperKey reports whether key belongs to the keeper of an active box.
func isKeeperKey(r *roster.State, key []byte) bool {
	return slices.ContainsFunc(r.ActiveBoxes(), func(b roster.Box) bool { return ed25519.PublicKey(key).Equal(b.KeeperKey) })
}

// Report is the result of a drill (a simulated outage of one house), signed by the keeper who
// started it.
type Report struct {
	OutageOrder      OutageOrder   `cbor:"1,keyasint"`
	HouseName        string        `cbor:"2,keyasint"`
	KeeperName       string        `cbor:"3,keyasint"` // name of the keeper who started the drill
	StartedAt        int64         `cbor:"4,keyasint"` // milliseconds since the Unix epoch
	EndedAt          int64         `cbor:"5,keyasint"`
	HouseWentOffline bool          `cbor:"6,keyasint,omitempty"` // the house was offline while the other boxes ran their tests
	CameBackOnline   bool          `cbor:"7,keyasint,omitempty"` // the house came back online by itself
	ProbeResults     []ProbeResult `cbor:"8,keyasint,omitempty"`
	Sig              []byte        `cbor:"9,keyasint,omitempty"`
}

// ProbeResult records which operations succeeded on a box of another house while the target house
// was offline.
type ProbeResult struct {
	BoxName             string `cbor:"1,keyasint"`
	HouseName           string `cbor:"2,keyasint"`
	LoginOK             bool   `cbor:"3,keyasint,omitempty"`
	ReadOK              bool   `cbor:"4,keyasint,omitempty"`
	WriteOK             bool   `cbor:"5,keyasint,omitempty"`
	HousesWithCopyCount int    `cbor:"6,keyasint,omitempty"` // houses that had the write when it was acknowledged
	DurationMillis      int64  `cbor:"7,keyasint,omitempty"` // total duration of the login, read and write tests
	FailureMessage      string `cbor:"8,keyasint,omitempty"` // what failed, as free-form text for troubleshooting
}

// Passed reports whether logging in, reading and writing all succeeded.
func (p ProbeResult) Passed() bool { return p.LoginOK && p.ReadOK && p.WriteOK }

// Passed reports whether the house that simulated an outage went offline and came back, and every
// other box passed its login, read and write test meanwhile.
func (r Report) Passed() bool {
	for _, p := range r.ProbeResults {
		if !p.Passed() {
			return false
		}
	}
	return r.HouseWentOffline && r.CameBackOnline && len(r.ProbeResults) > 0
}

func (r Report) signedBytes() []byte {
	r.Sig = nil
	return wire.MustMarshal(r)
}

func (r *Report) sign(key ident.Key) { r.Sig = key.Sign(reportSignaturePurpose, r.signedBytes()) }

// maxReportSize is the maximum size of an encoded report, in bytes.
const maxReportSize = 64 << 10

// DecodeReport decodes the report of a simulated outage and verifies that the keeper who ordered
// the outage has signed it. The caller must check that this keeper belongs to the circle.
func DecodeReport(b []byte) (r Report, err error) {
	if len(b) > maxReportSize {
		return r, fmt.Errorf("report of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err := wire.Unmarshal(b, &r); err != nil {
		return Report{}, fmt.Errorf("report: %w", err)
	}
	if !ident.Verify(r.OutageOrder.KeeperPublicKey, reportSignaturePurpose, r.signedBytes(), r.Sig) || !ident.Verify(r.OutageOrder.KeeperPublicKey, orderSignaturePurpose, r.OutageOrder.signedBytes(), r.OutageOrder.Sig) {
		return Report{}, fmt.Errorf("report: %w", errUnauthorizedOrder)
	}
	return r, nil
}
