package drill

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	// OutageDuration is how long a house plays dead.
	OutageDuration = time.Minute
	// maxOrderAge is how old, or how far ahead, an order may be by the clock of the box that is asked.
	maxOrderAge = 15 * time.Minute
	// cooldownPeriod is how long a house is left alone after a drill.
	cooldownPeriod = 5 * time.Minute
)

// Order asks the boxes of a house to play dead, in the name of a keeper.
type Order struct {
	Circle    ident.CircleID `cbor:"1,keyasint"`
	House     ident.HouseID  `cbor:"2,keyasint"`
	ID        [16]byte       `cbor:"3,keyasint"` // drawn for each drill
	Time      int64          `cbor:"4,keyasint"` // milliseconds since the Unix epoch
	KeeperKey []byte         `cbor:"5,keyasint"` // the keeper's
	Sig       []byte         `cbor:"6,keyasint,omitempty"`
}

// The purposes keep a signature from being taken for one of another kind.
const (
	orderSignaturePurpose  = "redhen fire drill order"
	reportSignaturePurpose = "redhen fire drill report"
)

func (o Order) signedBytes() []byte {
	o.Sig = nil
	return wire.MustMarshal(o)
}

func (o *Order) sign(key ident.Key) {
	o.KeeperKey = key.Public()
	o.Sig = key.Sign(orderSignaturePurpose, o.signedBytes())
}

// Why an order is not obeyed.
var (
	errUnauthorizedOrder = errors.New("not an order of a keeper of this circle")
	errStaleOrder        = errors.New("the order is old, or the clocks differ")
	errWrongHouse        = errors.New("the order is for another house")
)

// check says why a box does not obey the order, nil when it does.
func (o Order) check(r *roster.State, self ident.BoxID, now time.Time) error {
	me, _ := r.Box(self)
	age := now.Sub(time.UnixMilli(o.Time))
	switch {
	case o.Circle != r.Circle() || !isKeeperKey(r, o.KeeperKey) || !ident.Verify(o.KeeperKey, orderSignaturePurpose, o.signedBytes(), o.Sig):
		return errUnauthorizedOrder
	case !r.IsActive(self) || me.House != o.House:
		return errWrongHouse
	case age.Abs() > maxOrderAge:
		return errStaleOrder
	}
	return nil
}

// isKeeperKey reports whether a key is that of a keeper of an active box.
func isKeeperKey(r *roster.State, key []byte) bool {
	for _, b := range r.Members() {
		if ed25519.PublicKey(key).Equal(b.KeeperKey) {
			return true
		}
	}
	return false
}

// Report is what came of a drill, signed by the keeper who began it.
type Report struct {
	Order        Order         `cbor:"1,keyasint"`
	House        string        `cbor:"2,keyasint"`
	Keeper       string        `cbor:"3,keyasint"` // the name of who began it
	StartedAt    int64         `cbor:"4,keyasint"` // milliseconds since the Unix epoch
	EndedAt      int64         `cbor:"5,keyasint"`
	WentOffline  bool          `cbor:"6,keyasint,omitempty"` // the house was not in reach meanwhile
	Recovered    bool          `cbor:"7,keyasint,omitempty"` // and was again, by itself
	ProbeResults []ProbeResult `cbor:"8,keyasint,omitempty"`
	Sig          []byte        `cbor:"9,keyasint,omitempty"`
}

// ProbeResult is what one box of another house showed while the house was silent.
type ProbeResult struct {
	Box            string `cbor:"1,keyasint"`
	House          string `cbor:"2,keyasint"`
	LoginOK        bool   `cbor:"3,keyasint,omitempty"`
	ReadOK         bool   `cbor:"4,keyasint,omitempty"`
	WriteOK        bool   `cbor:"5,keyasint,omitempty"`
	Copies         int    `cbor:"6,keyasint,omitempty"` // houses that had what was written when it was answered
	DurationMillis int64  `cbor:"7,keyasint,omitempty"` // that all of it took
	Failure        string `cbor:"8,keyasint,omitempty"` // what did not work; for a helper, in any words
}

// Passed reports whether the box showed everything.
func (p ProbeResult) Passed() bool { return p.LoginOK && p.ReadOK && p.WriteOK }

// Passed reports whether the house was silent and came back, and every other box
// showed that people carry on.
func (r Report) Passed() bool {
	for _, p := range r.ProbeResults {
		if !p.Passed() {
			return false
		}
	}
	return r.WentOffline && r.Recovered && len(r.ProbeResults) > 0
}

func (r Report) signedBytes() []byte {
	r.Sig = nil
	return wire.MustMarshal(r)
}

func (r *Report) sign(key ident.Key) { r.Sig = key.Sign(reportSignaturePurpose, r.signedBytes()) }

// maxReportSize bounds a report, in bytes.
const maxReportSize = 64 << 10

// DecodeReport reads a report and checks that it bears the signature of the keeper
// who ordered the drill. Whether that was one of this circle, its caller judges.
func DecodeReport(b []byte) (r Report, err error) {
	if len(b) > maxReportSize {
		return r, fmt.Errorf("report of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err := wire.Unmarshal(b, &r); err != nil {
		return Report{}, fmt.Errorf("report: %w", err)
	}
	if !ident.Verify(r.Order.KeeperKey, reportSignaturePurpose, r.signedBytes(), r.Sig) || !ident.Verify(r.Order.KeeperKey, orderSignaturePurpose, r.Order.signedBytes(), r.Order.Sig) {
		return Report{}, fmt.Errorf("report: %w", errUnauthorizedOrder)
	}
	return r, nil
}
