package transport

// The tests that use transporttest are in package transport_test, because transporttest imports
// this package. This file exports what they need.

const (
	FrameService        = frameService
	ProbeService        = probeService
	PingProtocol        = pingProtocol
	MaxQueuedFrameAge   = maxQueuedFrameAge
	BulkWriteThreshold  = bulkWriteThreshold
	TargetQueueDelay    = targetQueueDelay
	UnpacedInitialBytes = unpacedInitialBytes
)

func ProtocolForService(service string) string { return protocolForService(service) }

// Host returns the host on which p runs.
func (p *P2PNetwork) Host() Host { return p.cfg.Host }

// PaceWithFullWindow returns s as a paced stream whose congestion window other streams have already
// filled.
func PaceWithFullWindow(s Stream) Stream {
	p := newPacer()
	p.markProbingActive()
	p.recordSent(1 << 20)
	return newPacedStream(s, p, &sharedUplink{}, false)
}
