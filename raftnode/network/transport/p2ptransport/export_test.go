package p2ptransport

import "redhen/raftnode/network/transport"

// This file exports what the tests in package p2ptransport_test need.

const (
	FrameService        = frameService
	ProbeService        = probeService
	PingProtocol        = pingProtocol
	MaxQueuedFrameAge   = maxQueuedFrameAge
	BulkWriteThreshold  = bulkWriteThreshold
	TargetQueueDelay    = maxTargetDelay
	UnpacedInitialBytes = unpacedInitialBytes
)

func ProtocolForService(service string) string { return protocolForService(service) }

// Host returns the host on which p runs.
func (p *P2PNetwork) Host() Host { return p.cfg.Host }

// PaceWithFullWindow returns s as a paced stream whose congestion window other streams have already
// filled.
func PaceWithFullWindow(s transport.Stream) transport.Stream {
	p := newPacer()
	p.markProbingActive()
	p.recordSent(1 << 20)
	return newPacedStream(s, p, &sharedUplink{}, false)
}
