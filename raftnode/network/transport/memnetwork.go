package transport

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
)

// What one directed link of a Mesh holds at most; further frames are lost.
const (
	maxLinkFrames = 4096
	maxLinkBytes  = 16 << 20
)

// LinkConfig is how one direction between two boxes behaves. The zero value is a perfect link.
type LinkConfig struct {
	Latency time.Duration
	// Jitter is added to Latency, uniform from zero; frames overtake each other then, streams never do.
	Jitter time.Duration
	// LossRate and Duplicate are the parts (0 to 1) of the frames that are lost and that come twice. Streams lose nothing.
	LossRate, DuplicateRate float64
}

// TrafficStats is what was sent over a link, lost frames included.
type TrafficStats struct{ Frames, FrameBytes, Streams, StreamBytes int64 }

// MemNetwork is a network in memory, for tests: in real time, or within a
// testing/synctest bubble when it is made there. What is lost, late or doubled on
// a link follows from the seed and the order of the calls on that link. Its goroutines
// end when nothing is under way.
type MemNetwork struct {
	seed uint64

	mu             sync.Mutex // guards all below and every endpoint's and link's fields
	defaultLink    LinkConfig
	links          map[linkKey]*memLink
	endpoints      map[ident.BoxID]*memEndpoint
	partitionGroup map[ident.BoxID]int // of the partition; nil = none
	streams        []*memStream        // in the order in which they were opened
	detectionDelay time.Duration
	frameFilter    func(from, to ident.BoxID, frame []byte) bool
	frameSeq       uint64
	traceHash      uint64 // see Trace
}

type linkKey struct{ from, to ident.BoxID }

type memLink struct {
	id             uint64      // a hash of the direction
	customConfig   *LinkConfig // nil = the usual
	isCut          bool
	rng            *rand.Rand
	framesInFlight int // under way
	bytesInFlight  int
	traffic        TrafficStats
}

// NewMemNetwork makes a mesh of perfect links and no boxes.
func NewMemNetwork(seed uint64) *MemNetwork {
	return &MemNetwork{
		seed:      seed,
		links:     make(map[linkKey]*memLink),
		endpoints: make(map[ident.BoxID]*memEndpoint),
	}
}

// Join brings a box in and returns what it sees. A box that joins again begins anew,
// as after a restart: what it had before is as after Leave.
func (m *MemNetwork) Join(box ident.BoxID) Network {
	m.Leave(box)
	ctx, cancel := context.WithCancel(context.Background())
	e := &memEndpoint{
		network: m, id: box, ctx: ctx, cancel: cancel,
		handlers: make(map[string]streamHandler),
		wake:     make(chan struct{}, 1),
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endpoints[box] = e
	return e
}

// Leave takes a box out as if its plug were pulled: it hears and says nothing more,
// its streams break, its handlers' contexts end. The bandwidth, links and cuts stay.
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
	detectionDelay := m.detectionDelay
	m.mu.Unlock()
	for _, p := range affected {
		p.crashEndpoint(e, detectionDelay)
	}
}

// Close takes all boxes out.
func (m *MemNetwork) Close() {
	m.SetFailureDetectionDelay(0)
	for _, box := range m.Boxes() {
		m.Leave(box)
	}
}

// Boxes lists the boxes that are in, sorted.
func (m *MemNetwork) Boxes() []ident.BoxID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.endpoints))
}

// SetDefaultLink sets how every link behaves that SetLink has not set.
func (m *MemNetwork) SetDefaultLink(l LinkConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.defaultLink = l
}

// SetLink sets how one direction behaves.
func (m *MemNetwork) SetLink(from, to ident.BoxID, l LinkConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.link(from, to).customConfig = &l
}

// SetUploadRate limits what a box that is in sends, to all others together, in bytes per second;
// zero is no limit. Frames queue behind streams as in a home router.
func (m *MemNetwork) SetUploadRate(box ident.BoxID, bytesPerSecond int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.endpoints[box]; e != nil {
		e.uploadRate, e.uplinkFreeAt = bytesPerSecond, time.Time{}
	}
}

// SetFailureDetectionDelay sets after how long the ends of a stream learn that the link below was cut. Until
// then they wait, and go on if it is mended in time. Zero, the default: at once.
func (m *MemNetwork) SetFailureDetectionDelay(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.detectionDelay = d
}

// SetFrameFilter names a function that is asked for every frame whether it may pass (nil: all may). It must not call the mesh.
func (m *MemNetwork) SetFrameFilter(pass func(from, to ident.BoxID, frame []byte) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frameFilter = pass
}

// CutLink cuts one direction: frames on the way are lost, and streams between
// the two boxes break, since no acknowledgement returns.
func (m *MemNetwork) CutLink(from, to ident.BoxID) {
	m.changeConnectivity(func() { m.link(from, to).isCut = true })
}

// RestoreLink undoes Cut.
func (m *MemNetwork) RestoreLink(from, to ident.BoxID) {
	m.changeConnectivity(func() { m.link(from, to).isCut = false })
}

// Partition lets boxes talk only within a group; those that are named in none form one
// more. It replaces an earlier partition; cuts stay.
func (m *MemNetwork) Partition(groups ...[]ident.BoxID) {
	m.changeConnectivity(func() {
		m.partitionGroup = make(map[ident.BoxID]int)
		for i, g := range groups {
			for _, box := range g {
				m.partitionGroup[box] = i + 1
			}
		}
	})
}

// Heal ends the partition and mends every cut.
func (m *MemNetwork) Heal() {
	m.changeConnectivity(func() {
		m.partitionGroup = nil
		for _, l := range m.links {
			l.isCut = false
		}
	})
}

// Traffic returns what one direction has carried.
func (m *MemNetwork) Traffic(from, to ident.BoxID) TrafficStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.link(from, to).traffic
}

// TraceHash returns a hash of the order, arrival times and sizes of everything that was sent. Two runs
// with the same trace had the same traffic.
func (m *MemNetwork) TraceHash() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.traceHash
}

// changeConnectivity alters what is cut and lets the streams feel it.
func (m *MemNetwork) changeConnectivity(alter func()) {
	m.mu.Lock()
	alter()
	var cut, connected []*memStream
	for _, p := range m.streams {
		if a, b := p.dialerEnd.endpoint.id, p.handlerEnd.endpoint.id; m.isBlocked(a, b) || m.isBlocked(b, a) {
			cut = append(cut, p)
		} else {
			connected = append(connected, p)
		}
	}
	detectionDelay := m.detectionDelay
	m.mu.Unlock()
	for _, p := range cut {
		p.stall(detectionDelay)
	}
	for _, p := range connected {
		p.resume()
	}
}

// The functions below are called with m.mu held.

func (m *MemNetwork) link(from, to ident.BoxID) *memLink {
	d := linkKey{from, to}
	l := m.links[d]
	if l == nil {
		h := fnv.New64a()
		fmt.Fprintf(h, "%s>%s", from, to)
		l = &memLink{id: h.Sum64(), rng: rand.New(rand.NewPCG(m.seed, h.Sum64()))}
		m.links[d] = l
	}
	return l
}

func (m *MemNetwork) isBlocked(from, to ident.BoxID) bool {
	return m.partitionGroup[from] != m.partitionGroup[to] || m.link(from, to).isCut
}

func (m *MemNetwork) linkConfig(l *memLink) LinkConfig {
	if l.customConfig != nil {
		return *l.customConfig
	}
	return m.defaultLink
}

// scheduleArrival books n bytes on the sender's uplink and returns when they arrive.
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
	for _, v := range []uint64{l.id, uint64(due.UnixNano()), uint64(n)} {
		m.traceHash = (m.traceHash ^ v) * 0x100000001b3 // the FNV prime
	}
	return due
}

type streamHandler = func(context.Context, ident.BoxID, Stream)

// memEndpoint is the Network of one box of a Mesh. mesh.mu guards its fields.
type memEndpoint struct {
	network *MemNetwork
	id      ident.BoxID
	ctx     context.Context // ends when the box leaves
	cancel  context.CancelFunc

	hasLeft        bool
	handlers       map[string]streamHandler
	onFrame        func(ident.BoxID, []byte)
	uploadRate     int64     // bytes per second
	uplinkFreeAt   time.Time // when the uplink has sent what is booked
	incomingFrames deliveryHeap
	isDelivering   bool // whether deliver runs
	wake           chan struct{}
}

var _ Network = (*memEndpoint)(nil)

// Send implements Network. A frame over MaxFrameSize is a bug of the caller: it panics.
func (e *memEndpoint) Send(to ident.BoxID, frame []byte) {
	if len(frame) > MaxFrameSize {
		panic(fmt.Sprintf("frame of %d bytes: limit %d", len(frame), MaxFrameSize))
	}
	m := e.network
	m.mu.Lock()
	defer m.mu.Unlock()
	dst, l := m.endpoints[to], m.link(e.id, to)
	if e.hasLeft || to == e.id {
		return
	}
	l.traffic.Frames++
	l.traffic.FrameBytes += int64(len(frame))
	b := m.linkConfig(l)
	lost, twice := l.rng.Float64() < b.LossRate, l.rng.Float64() < b.DuplicateRate
	if dst == nil || lost || m.isBlocked(e.id, to) || m.frameFilter != nil && !m.frameFilter(e.id, to, frame) {
		return
	}
	dst.scheduleFrame(e, l, frame)
	if twice {
		dst.scheduleFrame(e, l, frame)
	}
}

// scheduleFrame books a frame for arrival. mesh.mu is held.
func (e *memEndpoint) scheduleFrame(src *memEndpoint, l *memLink, frame []byte) {
	if l.framesInFlight >= maxLinkFrames || l.bytesInFlight+len(frame) > maxLinkBytes {
		return
	}
	l.framesInFlight++
	l.bytesInFlight += len(frame)
	e.network.frameSeq++
	due := e.network.scheduleArrival(src, l, len(frame))
	heap.Push(&e.incomingFrames, frameDelivery{due, e.network.frameSeq, src.id, l, bytes.Clone(frame)})
	if !e.isDelivering {
		e.isDelivering = true
		go e.deliverFrames() // ends when nothing is coming
		return
	}
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

// deliverFrames hands frames to the box as they fall due, until none is coming.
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
		if fn := e.onFrame; fn != nil && !m.isBlocked(d.from, e.id) {
			m.mu.Unlock()
			fn(d.from, d.frame)
			m.mu.Lock()
		}
	}
	for _, d := range e.incomingFrames { // lost with the box
		d.link.framesInFlight--
		d.link.bytesInFlight -= len(d.frame)
	}
	e.incomingFrames, e.isDelivering = nil, false
}

// sleep waits until a frame may be due.
func (e *memEndpoint) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-e.wake:
	case <-e.ctx.Done():
	}
}

// Receive implements Network. One goroutine calls fn for all senders.
func (e *memEndpoint) Receive(fn func(from ident.BoxID, frame []byte)) {
	e.network.mu.Lock()
	defer e.network.mu.Unlock()
	e.onFrame = fn
}

// Handle implements Network.
func (e *memEndpoint) Handle(service string, fn func(context.Context, ident.BoxID, Stream)) {
	e.network.mu.Lock()
	defer e.network.mu.Unlock()
	e.handlers[service] = fn
}

// Dial implements Network. It takes no time, as libp2p's streams over a standing
// connection; the handler begins one latency later.
func (e *memEndpoint) Dial(ctx context.Context, to ident.BoxID, service string) (Stream, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m := e.network
	m.mu.Lock()
	dst := m.endpoints[to]
	if e.hasLeft || dst == nil || to == e.id || m.isBlocked(e.id, to) || m.isBlocked(to, e.id) {
		detectionDelay := m.detectionDelay
		m.mu.Unlock()
		return nil, e.failDial(ctx, to, detectionDelay)
	}
	defer m.mu.Unlock()
	fn := dst.handlers[service]
	if fn == nil {
		return nil, fmt.Errorf("dial %s at %s: %w", service, to.Short(), ErrServiceNotOffered)
	}
	p := newMemStream(e, dst)
	m.streams = append(m.streams, p)
	l := m.link(e.id, to)
	l.traffic.Streams++
	due := m.scheduleArrival(e, l, 0)
	go func() { // ends with fn, which ends with its stream or context
		dst.sleepUntil(due)
		fn(dst.ctx, e.id, p.handlerEnd)
		p.handlerEnd.Close()
	}()
	return p.dialerEnd, nil
}

// failDial is how a dial fails: as late as a cut is noticed.
func (e *memEndpoint) failDial(ctx context.Context, to ident.BoxID, detectionDelay time.Duration) error {
	timer := time.NewTimer(detectionDelay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-e.ctx.Done():
	}
	return fmt.Errorf("dial %s: %w", to.Short(), ErrUnreachable)
}

// sleepUntil waits for a point in time or the end of the box.
func (e *memEndpoint) sleepUntil(t time.Time) {
	timer := time.NewTimer(time.Until(t))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-e.ctx.Done():
	}
}

type frameDelivery struct {
	arrivesAt time.Time
	seq       uint64
	from      ident.BoxID
	link      *memLink
	frame     []byte
}

// deliveryHeap is a heap, the next one first.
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
