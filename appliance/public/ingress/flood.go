package ingress

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// FloodProtocol is that of the streams by which a relay, which has no diary, tells a box
// of each circle that its door is crowded.
const FloodProtocol = "/redhen/flood/1"

const (
	maxFloodMessageSize = 32 // bytes
	maxRefusedCount     = 1 << 30
	floodReportTimeout  = time.Minute // the box writes it down before it answers
)

// floodMessage is a Flood on its way.
type floodMessage struct {
	Refused int `cbor:"1,keyasint"`
}

// errFloodNotRecorded says that a box did not write a flood down.
var errFloodNotRecorded = errors.New("ingress: the box does not write it down")

// SendFloodReport tells a box of a flood; nil: it is in the diary of its circle. open is as in Config.
func SendFloodReport(ctx context.Context, open func(context.Context, ident.BoxID, string) (p2p.Stream, error), to ident.BoxID, f FloodReport) error {
	s, err := open(ctx, to, FloodProtocol)
	if err != nil {
		return err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(floodReportTimeout))
	var reply acceptReply
	err = wire.Write(s, floodMessage{min(f.Refused, maxRefusedCount)})
	if err == nil {
		err = wire.Read(s, 16, &reply)
	}
	if err == nil && !reply.OK {
		err = errFloodNotRecorded
	}
	if err != nil {
		return fmt.Errorf("tell %s: %w", to.Short(), err)
	}
	return nil
}

// HandleFloodReport serves a stream of a relay that Tells; note writes it down.
func HandleFloodReport(ctx context.Context, s p2p.Stream, record func(context.Context, FloodReport) error) error {
	ctx, cancel := context.WithTimeout(ctx, floodReportTimeout)
	defer cancel()
	s.SetDeadline(time.Now().Add(floodReportTimeout))
	var f floodMessage
	err := wire.Read(s, maxFloodMessageSize, &f)
	if err == nil && (f.Refused < 1 || f.Refused > maxRefusedCount) {
		err = fmt.Errorf("hear of a flood: %d turned away", f.Refused)
	}
	if err == nil {
		err = record(ctx, FloodReport(f))
	}
	wire.Write(s, acceptReply{OK: err == nil}) // whoever told goes to another box if it is not
	return err
}
