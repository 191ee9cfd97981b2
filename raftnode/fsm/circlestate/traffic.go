package circlestate

import (
	"time"

	"redhen/provision/ident"
)

// TrafficCapMinFormatLevel is the lowest format level at which a box can have a [TrafficCap].
const TrafficCapMinFormatLevel = 4

// MaxTrafficResetDay is the last day that every month has.
const MaxTrafficResetDay = 28

// TrafficHold says which transfers between a box and other houses wait because of its [TrafficCap].
// Each value includes the lower ones. Reads for a user and Raft messages never wait.
type TrafficHold uint8

// The values are stored and must not change.
const (
	HoldNothing     TrafficHold = 0
	HoldExtraCopies TrafficHold = 1 // third and later copies
	HoldNewContent  TrafficHold = 2 // second copies too
)

// TrafficCap limits the traffic of a box on a metered line. The box counts its traffic and
// publishes Hold, which all boxes obey.
type TrafficCap struct {
	MonthlyBytes int64       `cbor:"1,keyasint"` // sent and received
	ResetDay     int         `cbor:"2,keyasint"` // the day of the month on which the count restarts
	Hold         TrafficHold `cbor:"3,keyasint,omitempty"`
}

// Period returns the last reset of the count until now, and the next one. Without a cap, the period
// is the calendar month.
func (c TrafficCap) Period(now time.Time) (since, resetsAt time.Time) {
	if since = time.Date(now.Year(), now.Month(), max(c.ResetDay, 1), 0, 0, 0, 0, now.Location()); since.After(now) {
		since = since.AddDate(0, -1, 0)
	}
	return since, since.AddDate(0, 1, 0)
}

func (c TrafficCap) check() error {
	if c != (TrafficCap{}) && (c.MonthlyBytes <= 0 || c.ResetDay < 1 || c.ResetDay > MaxTrafficResetDay || c.Hold > HoldNewContent) {
		return errOutOfBounds
	}
	return nil
}

// TrafficHoldBetween returns which transfers between two boxes must wait. Transfers within a house
// do not use its line.
func (v View) TrafficHoldBetween(a, b ident.BoxID) TrafficHold {
	hold := max(v.BoxSettings(a).TrafficCap.Hold, v.BoxSettings(b).TrafficCap.Hold)
	if hold == HoldNothing {
		return hold
	}
	r := v.Roster()
	one, _ := r.Box(a)
	if other, _ := r.Box(b); one.House == other.House {
		return HoldNothing
	}
	return hold
}
