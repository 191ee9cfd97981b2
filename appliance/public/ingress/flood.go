package ingress

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// ConnectionFloodProtocol is the stream protocol by which a relay server reports to one box of each
// circle that it has had to refuse many connections. The box records this in the circle's event
// log, because a relay has no event log of its own.
const ConnectionFloodProtocol = "/redhen/flood/1"

const (
	maxFloodMessageSize = 32 // in bytes
	maxReportedRefusals = 1 << 30
	floodReportTimeout  = time.Minute // long, because the box writes to the circle's event log before it replies
)

// refusedConnectionsMessage is the wire form of a [FloodReport].
type refusedConnectionsMessage struct {
	RefusedCount int `cbor:"1,keyasint"`
}

// errFloodNotRecorded means that the box that received a relay's [FloodReport] did not record it in
// the event log.
var errFloodNotRecorded = errors.New("ingress: the box did not record the flood report")

// SendFloodReport tells a box that this relay has refused many connections. It returns nil if the
// report was recorded in the event log of the box's circle. The function open opens a stream to the
// box, like [Config.OpenStream].
func SendFloodReport(ctx context.Context, open func(context.Context, ident.BoxID, string) (p2papi.Stream, error), to ident.BoxID, f FloodReport) error {
	s, err := open(ctx, to, ConnectionFloodProtocol)
	if err != nil {
		return err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(floodReportTimeout))
	var reply acceptReply
	err = wire.Write(s, refusedConnectionsMessage{min(f.RefusedCount, maxReportedRefusals)})
	if err == nil {
		err = wire.Read(s, 16, &reply)
	}
	if err == nil && !reply.OK {
		err = errFloodNotRecorded
	}
	if err != nil {
		return fmt.Errorf("send flood report to %s: %w", to.Short(), err)
	}
	return nil
}

// HandleFloodReport serves a stream on which a relay has called [SendFloodReport]. It calls record
// to store the report.
func HandleFloodReport(ctx context.Context, s p2papi.Stream, record func(context.Context, FloodReport) error) error {
	ctx, cancel := context.WithTimeout(ctx, floodReportTimeout)
	defer cancel()
	s.SetDeadline(time.Now().Add(floodReportTimeout))
	var f refusedConnectionsMessage
	err := wire.Read(s, maxFloodMessageSize, &f)
	if err == nil && (f.RefusedCount < 1 || f.RefusedCount > maxReportedRefusals) {
		err = fmt.Errorf("read flood report: invalid count of %d refused connections", f.RefusedCount)
	}
	if err == nil {
		err = record(ctx, FloodReport(f))
	}
	wire.Write(s, acceptReply{OK: err == nil}) // if the reply is lost, the relay tries another box
	return err
}
