package transporttest

import (
	"bytes"
	"container/heap"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/network/transport"
)

// Limits on the frames and bytes in flight on one directed link of a [MemNetwork]. Further frames
// are dropped.
const (
	maxLinkFramesInFlight = 4096
	maxLinkBytesInFlight  = 16 << 20
)

// LinkConfig describes the behavior of one direction between two boxes. The zero value is a perfect
// link.
type LinkConfig struct {
	Latency time.Duration
	// Jitter is the upper bound of a uniformly distributed delay that is added to Latency. It can
	// reorder frames, but never the data of a stream.
	Jitter time.Duration
	// LossRate and DuplicateRate are the fractions (0 to 1) of frames that are dropped and that are
	// delivered twice. Streams never lose data.
	LossRate, DuplicateRate float64
}

// TrafficStats counts what was sent over a link, including frames that were lost.
type TrafficStats struct{ FrameCount, FrameBytes, StreamCount, StreamBytes int64 }

// MemNetwork is a simulated in-memory network for tests. It runs in real time, or in virtual time
// if it is created inside a testing/synctest bubble. Loss, delay and duplication on a link are
// determined by the seed and the order of the calls on that link. Its goroutines exit when nothing
// is in flight.
type MemNetwork struct {
	seed uint64

	mu                    sync.Mutex // guards the fields below and the fields of all endpoints and links
	defaultLink           LinkConfig
	links                 map[linkKey]*memLink
	endpoints             map[ident.BoxID]*memEndpoint
	partitionGroupByBox   map[ident.BoxID]int // each box's side of the partition; nil if there is no partition
	streams               []*memStream        // in the order in which they were opened
	failureDetectionDelay time.Duration
	frameFilter           func(from, to ident.BoxID, frame []byte) bool
	frameSeq              uint64
	traceHash             uint64 // see TraceHash
}

type linkKey struct{ from, to ident.BoxID }

// memLink is the state of one direction between two boxes.
type memLink struct {
	boxPairHash    uint64      // hash of the IDs of the sending and the receiving box
	customConfig   *LinkConfig // nil means the network's default
	isCut          bool
	rng            *rand.Rand
	framesInFlight int
	bytesInFlight  int
	traffic        TrafficStats
}

// NewMemNetwork returns a network with perfect links and no boxes.
func NewMemNetwork(seed uint64) *MemNetwork {
	return &MemNetwork{
		seed:      seed,
		links:     make(map[linkKey]*memLink),
		endpoints: make(map[ident.BoxID]*memEndpoint),
	}
}

// Join adds a box to the network and returns its [transport.Network]. Joining again simulates a
// restart: the previous endpoint of the box is removed as by [MemNetwork.Leave].
func (m *MemNetwork) Join(box ident.BoxID) transport.Network {
	m.Leave(box)
	ctx, cancel := context.WithCancel(context.Background())
	e := &memEndpoint{
		network: m, boxID: box, ctx: ctx, cancel: cancel,
		handlers: make(map[string]streamHandler),
		wake:     make(chan struct{}, 1),
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endpoints[box] = e
	return e
}

// Leave removes a box as if it had lost power. The box stops sending and receiving, its streams
// break, and the contexts of its handlers are canceled. Link settings and cuts remain in effect.
func (m *MemNetwork) Leave(box ident.BoxID) {
	m.mu.Lock()
	e := m.endpoints[box]
	if e == nil {
		m.mu.Unlock()
		return
	}
	delete(m.endpoints, box)
	e.hasLeft = true
	e.cancel()
	var affected []*memStream
	for _, p := range m.streams {
		if p.hasEndpoint(e) {
			affected = append(affected, p)
		}
	}
	m.streams = slices.DeleteFunc(m.streams, func(p *memStream) bool { return p.hasEndpoint(e) })
	detectionDelay := m.failureDetectionDelay
	m.mu.Unlock()
	for _, p := range affected {
		p.crashEndpoint(e, detectionDelay)
	}
}

// Close removes all boxes from the network.
func (m *MemNetwork) Close() {
	m.SetFailureDetectionDelay(0)
	for _, box := range m.Boxes() {
		m.Leave(box)
	}
}

// Boxes returns the boxes that are in the network, sorted by ID.
func (m *MemNetwork) Boxes() []ident.BoxID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.endpoints))
}

// SetDefaultLink sets the behavior of all links that have not been configured with
// [MemNetwork.SetLink].
func (m *MemNetwork) SetDefaultLink(l LinkConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.defaultLink = l
}

// SetLink sets the behavior of one direction between two boxes.
func (m *MemNetwork) SetLink(from, to ident.BoxID, l LinkConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.link(from, to).customConfig = &l
}

// SetUploadRate limits the total rate at which a joined box sends to all other boxes, in bytes per
// second. Zero means no limit. Frames queue behind stream data, as they do in a home router.
func (m *MemNetwork) SetUploadRate(box ident.BoxID, bytesPerSecond int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.endpoints[box]; e != nil {
		e.uploadRate, e.uplinkFreeAt = bytesPerSecond, time.Time{}
	}
}

// SetFailureDetectionDelay sets how long the ends of a stream take to detect that the underlying
// link was cut. Until then they block, and they continue if the link is restored in time. The
// default is zero, which means that they detect it immediately.
func (m *MemNetwork) SetFailureDetectionDelay(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failureDetectionDelay = d
}

// SetFrameFilter sets a function that decides for every frame whether it is delivered. If pass is
// nil, all frames are delivered. The function must not call methods of the network.
func (m *MemNetwork) SetFrameFilter(pass func(from, to ident.BoxID, frame []byte) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frameFilter = pass
}

// CutLink disconnects one direction between two boxes. Frames in flight in that direction are lost.
// All streams between the two boxes break, because acknowledgements cannot get through.
func (m *MemNetwork) CutLink(from, to ident.BoxID) {
	m.changeConnectivity(func() { m.link(from, to).isCut = true })
}

// RestoreLink undoes [MemNetwork.CutLink].
func (m *MemNetwork) RestoreLink(from, to ident.BoxID) {
	m.changeConnectivity(func() { m.link(from, to).isCut = false })
}

// Partition splits the network so that boxes can communicate only within their group. The boxes
// that are in none of the groups form one more group. The call replaces any earlier partition and
// leaves cut links cut.
func (m *MemNetwork) Partition(groups ...[]ident.BoxID) {
	m.changeConnectivity(func() {
		m.partitionGroupByBox = make(map[ident.BoxID]int)
		for i, g := range groups {
			for _, box := range g {
				m.partitionGroupByBox[box] = i + 1
			}
		}
	})
}

// Heal removes the partition and restores all cut links.
func (m *MemNetwork) Heal() {
	m.changeConnectivity(func() {
		m.partitionGroupByBox = nil
		for _, l := range m.links {
			l.isCut = false
		}
	})
}

// Traffic returns the traffic counters of one direction between two boxes.
func (m *MemNetwork) Traffic(from, to ident.BoxID) TrafficStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.link(from, to).traffic
}

// TraceHash returns a hash of the order, arrival times and sizes of everything that was sent. Two
// runs with the same hash had the same traffic.
func (m *MemNetwork) TraceHash() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.traceHash
}

// changeConnectivity calls alter to change the connectivity, and then stalls or resumes each stream
// accordingly.
func (m *MemNetwork) changeConnectivity(alter func()) {
	m.mu.Lock()
	alter()
	var cut, connected []*memStream
	for _, p := range m.streams {
		if a, b := p.dialerEnd.endpoint.boxID, p.handlerEnd.endpoint.boxID; m.isBlocked(a, b) || m.isBlocked(b, a) {
			cut = append(cut, p)
		} else {
			connected = append(connected, p)
		}
	}
	detectionDelay := m.failureDetectionDelay
	m.mu.Unlock()
	for _, p := range cut {
		p.stall(detectionDelay)
	}
	for _, p := range connected {
		p.resume()
	}
}

// The functions below must be called with m.mu held.

func (m *MemNetwork) link(from, to ident.BoxID) *memLink {
	d := linkKey{from, to}
	l := m.links[d]
	if l == nil {
		h := fnv.New64a()
		fmt.Fprintf(h, "%s>%s", from, to)
		l = &memLink{boxPairHash: h.Sum64(), rng: rand.New(rand.NewPCG(m.seed, h.Sum64()))}
		m.links[d] = l
	}
	return l
}

func (m *MemNetwork) isBlocked(from, to ident.BoxID) bool {
	return m.partitionGroupByBox[from] != m.partitionGroupByBox[to] || m.link(from, to).isCut
}

func (m *MemNetwork) linkConfig(l *memLink) LinkConfig {
	if l.customConfig != nil {
		return *l.customConfig
	}
	return m.defaultLink
}

// scheduleArrival queues n bytes on the sender's uplink and returns the time at which they arrive.
func (m *MemNetwork) scheduleArrival(e *memEndpoint, l *memLink, n int) time.Time {
	sent := time.Now()
	if e.uploadRate > 0 {
		if e.uplinkFreeAt.After(sent) {
			sent = e.uplinkFreeAt
		}
		sent = sent.Add(time.Duration(n) * time.Second / time.Duration(e.uploadRate))
		e.uplinkFreeAt = sent
	}
	b := m.linkConfig(l)
	jitter := time.Duration(l.rng.Float64() * float64(b.Jitter))
	due := sent.Add(b.Latency + jitter)
	for _, v := range []uint64{l.boxPairHash, uint64(due.UnixNano()), uint64(n)} {
		m.traceHash = (m.traceHash ^ v) * 0x100000001b3 // the 64-bit FNV prime
	}
	return due
}

type streamHandler = func(context.Context, ident.BoxID, transport.Stream)

// memEndpoint is the [transport.Network] of one box in a [MemNetwork]. The mutex of the MemNetwork
// guards its fields.
type memEndpoint struct {
	network *MemNetwork
	boxID   ident.BoxID
	ctx     context.Context // canceled when the box leaves
	cancel  context.CancelFunc

	hasLeft        bool
	handlers       map[string]streamHandler
	onFrame        func(ident.BoxID, []byte)
	uploadRate     int64     // in bytes per second
	uplinkFreeAt   time.Time // when the uplink will have sent all queued bytes
	incomingFrames deliveryHeap
	isDelivering   bool // whether deliverFrames is running
	wake           chan struct{}
}

var _ transport.Network = (*memEndpoint)(nil)

// Send implements [transport.Network]. It panics if the frame is larger than
// [transport.MaxFrameSize], which is a bug in the caller.
func (e *memEndpoint) Send(to ident.BoxID, frame []byte) {
	if len(frame) > transport.MaxFrameSize {
		panic(fmt.Sprintf("frame of %d bytes: limit %d", len(frame), transport.MaxFrameSize))
	}
	m := e.network
	m.mu.Lock()
	defer m.mu.Unlock()
	dst, l := m.endpoints[to], m.link(e.boxID, to)
	if e.hasLeft || to == e.boxID {
		return
	}
	l.traffic.FrameCount++
	l.traffic.FrameBytes += int64(len(frame))
	b := m.linkConfig(l)
	lost, twice := l.rng.Float64() < b.LossRate, l.rng.Float64() < b.DuplicateRate
	if dst == nil || lost || m.isBlocked(e.boxID, to) || m.frameFilter != nil && !m.frameFilter(e.boxID, to, frame) {
		return
	}
	dst.scheduleFrame(e, l, frame)
	if twice {
		dst.scheduleFrame(e, l, frame)
	}
}

// scheduleFrame schedules the delivery of a frame from src to e. The caller must hold the network's
// mutex.
func (e *memEndpoint) scheduleFrame(src *memEndpoint, l *memLink, frame []byte) {
	if l.framesInFlight >= maxLinkFramesInFlight || l.bytesInFlight+len(frame) > maxLinkBytesInFlight {
		return
	}
	l.framesInFlight++
	l.bytesInFlight += len(frame)
	e.network.frameSeq++
	due := e.network.scheduleArrival(src, l, len(frame))
	heap.Push(&e.incomingFrames, frameDelivery{due, e.network.frameSeq, src.boxID, l, bytes.Clone(frame)})
	if !e.isDelivering {
		e.isDelivering = true
		go e.deliverFrames() // exits when no frames are in flight
		return
	}
	sleep.Wake(e.wake)
}

// deliverFrames passes each frame to the box at its arrival time, until no frames are in flight.
func (e *memEndpoint) deliverFrames() {
	m := e.network
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(e.incomingFrames) > 0 && !e.hasLeft {
		if wait := time.Until(e.incomingFrames[0].arrivesAt); wait > 0 {
			m.mu.Unlock()
			e.sleep(wait)
			m.mu.Lock()
			continue
		}
		d := heap.Pop(&e.incomingFrames).(frameDelivery)
		d.link.framesInFlight--
		d.link.bytesInFlight -= len(d.frame)
		if fn := e.onFrame; fn != nil && !m.isBlocked(d.from, e.boxID) {
			m.mu.Unlock()
			fn(d.from, d.frame)
			m.mu.Lock()
		}
	}
	for _, d := range e.incomingFrames { // these frames are lost because the box has left
		d.link.framesInFlight--
		d.link.bytesInFlight -= len(d.frame)
	}
	e.incomingFrames, e.isDelivering = nil, false
}

// sleep waits for d, or until another frame is scheduled or the box leaves.
func (e *memEndpoint) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-e.wake:
	case <-e.ctx.Done():
	}
}

// Receive implements [transport.Network]. A single goroutine calls fn for all senders.
func (e *memEndpoint) Receive(fn func(from ident.BoxID, frame []byte)) {
	e.network.mu.Lock()
	defer e.network.mu.Unlock()
	e.onFrame = fn
}

// Handle implements [transport.Network].
func (e *memEndpoint) Handle(service string, fn func(context.Context, ident.BoxID, transport.Stream)) {
	e.network.mu.Lock()
	defer e.network.mu.Unlock()
	e.handlers[service] = fn
}

// Dial implements [transport.Network]. A successful call returns immediately, like opening a libp2p
// stream on an existing connection. The handler starts after the link's latency.
func (e *memEndpoint) Dial(ctx context.Context, to ident.BoxID, service string) (transport.Stream, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m := e.network
	m.mu.Lock()
	dst := m.endpoints[to]
	if e.hasLeft || dst == nil || to == e.boxID || m.isBlocked(e.boxID, to) || m.isBlocked(to, e.boxID) {
		detectionDelay := m.failureDetectionDelay
		m.mu.Unlock()
		return nil, e.failDial(ctx, to, detectionDelay)
	}
	defer m.mu.Unlock()
	fn := dst.handlers[service]
	if fn == nil {
		return nil, fmt.Errorf("dial %s at %s: %w", service, to.Short(), transport.ErrServiceNotOffered)
	}
	p := newMemStream(e, dst)
	m.streams = append(m.streams, p)
	l := m.link(e.boxID, to)
	l.traffic.StreamCount++
	due := m.scheduleArrival(e, l, 0)
	go func() { // exits with fn, which returns when its stream or context ends
		dst.sleepUntil(due)
		fn(dst.ctx, e.boxID, p.handlerEnd)
		p.handlerEnd.Close()
	}()
	return p.dialerEnd, nil
}

// failDial returns [transport.ErrUnreachable] after the time that it takes to detect a cut link.
func (e *memEndpoint) failDial(ctx context.Context, to ident.BoxID, detectionDelay time.Duration) error {
	timer := time.NewTimer(detectionDelay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-e.ctx.Done():
	}
	return fmt.Errorf("dial %s: %w", to.Short(), transport.ErrUnreachable)
}

// sleepUntil waits until t or until the box leaves.
func (e *memEndpoint) sleepUntil(t time.Time) {
	_ = sleep.For(e.ctx, time.Until(t))
}

// frameDelivery is a frame that is in flight.
type frameDelivery struct {
	arrivesAt time.Time
	seq       uint64
	from      ident.BoxID
	link      *memLink
	frame     []byte
}

// deliveryHeap is a heap of frames in flight, ordered by arrival time.
type deliveryHeap []frameDelivery

func (d deliveryHeap) Len() int { return len(d) }
func (d deliveryHeap) Less(i, j int) bool {
	if !d[i].arrivesAt.Equal(d[j].arrivesAt) {
		return d[i].arrivesAt.Before(d[j].arrivesAt)
	}
	return d[i].seq < d[j].seq
}
func (d deliveryHeap) Swap(i, j int) { d[i], d[j] = d[j], d[i] }

// Push implements heap.Interface.
func (d *deliveryHeap) Push(x any) { *d = append(*d, x.(frameDelivery)) }

// Pop implements heap.Interface.
func (d *deliveryHeap) Pop() any {
	old := *d
	last := old[len(old)-1]
	old[len(old)-1] = frameDelivery{}
	*d = old[:len(old)-1]
	return last
}
