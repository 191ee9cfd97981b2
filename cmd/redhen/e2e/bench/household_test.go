//go:build bench

package bench

import (
	"encoding/binary"
	"net"
	"slices"
	"testing"
	"time"
)

// householdDuration is how long the household's traffic is measured, both alone and beside a transfer.
const householdDuration = 40 * time.Second

// bottleneckLine returns a line of 10 Mbit/s and 50 ms that drops packets only when it is full.
func bottleneckLine(queue time.Duration, policed bool) Line {
	return Line{BytesPerSecond: 10e6 / 8, RoundTripTime: 50 * time.Millisecond, MaxQueueDelay: queue, Policed: policed}
}

// householdLines returns the uplinks that a box shares with its household, by name. The lines of a
// group are measured at the same time. A busier processor would overflow the shallow queue.
func householdLines() map[string]map[string]Line {
	return map[string]map[string]Line{
		"bottlenecks": {
			"deep_queue":    bottleneckLine(maxQueueDelay, false),
			"shallow_queue": bottleneckLine(5*time.Millisecond, false),
			"policer":       bottleneckLine(20*time.Millisecond, true),
		},
		"lossy": {
			"loss_0.1": lossyLine(0.001),
			"loss_1":   lossyLine(0.01),
		},
	}
}

// household is a circle of two houses on one of the householdLines.
type household struct {
	testCircle
	name string
	line Line
	user testUser
}

// startTransfer makes the box in the first house replicate a file that lasts for a whole measurement.
func (h household) startTransfer(t *testing.T) {
	startUpload(t, h.boxes[0], h.user, int64(h.line.payloadIn(householdDuration)))
}

// forEachHousehold runs measure on each of the householdLines.
func forEachHousehold(t *testing.T, measure func(*testing.T, household)) {
	requireTools(t)
	runBesideIdle(t)
	for group, lines := range householdLines() {
		t.Run(group, func(t *testing.T) {
			for name, line := range lines {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					c := newCircle(t, t.TempDir(), t.TempDir())
					user := c.addUserLedBy(t, c.boxes[0], "mia")
					c.SetLine(line)
					measure(t, household{testCircle: c, name: name, line: line, user: user})
				})
			}
		})
	}
}

// TestHousehold_Upload measures how much of the line a TCP upload with CUBIC gets while the box in
// the same house replicates a large file. The baseline is the same upload on a free line.
func TestHousehold_Upload(t *testing.T) {
	forEachHousehold(t, func(t *testing.T, h household) {
		alone := h.measureTCP(t, h.line, "cubic", householdDuration)
		h.startTransfer(t)
		printMeasurement("household_"+h.name, h.measureTCP(t, h.line, "cubic", householdDuration), "%", alone)
	})
}

// TestHousehold_Call measures the delay and loss of a video call while the box in the same house
// replicates a large file. The baseline is the same call on a free line.
func TestHousehold_Call(t *testing.T) {
	forEachHousehold(t, func(t *testing.T, h household) {
		alone := h.measureCall(t, householdDuration)
		h.startTransfer(t)
		before := h.BytesSent(h.houses[0].publicAddr, h.houses[1].publicAddr)
		beside := h.measureCall(t, householdDuration)
		sent := h.BytesSent(h.houses[0].publicAddr, h.houses[1].publicAddr) - before
		printMeasurement("call_"+h.name+"_delay", milliseconds(beside.medianDelay), "ms", milliseconds(alone.medianDelay))
		printMeasurement("call_"+h.name+"_delay_95", milliseconds(beside.delay95), "ms", milliseconds(alone.delay95))
		printMeasurement("call_"+h.name+"_loss", beside.lossPercent, "%", alone.lossPercent)
		printMeasurement("call_"+h.name+"_line_used", 100*float64(sent)/h.line.BytesPerSecond/householdDuration.Seconds(), "%", 100)
	})
}

// callQuality describes the packets of a call in one direction.
type callQuality struct {
	medianDelay time.Duration
	delay95     time.Duration // the 95th percentile
	lossPercent float64
}

// measureCall sends a video call from the first house to the second for d. The call has 1.5 Mbit/s
// in evenly paced UDP packets. Unlike a real one, it does not lower its rate when it is disturbed.
func (n testNetwork) measureCall(t *testing.T, d time.Duration) callQuality {
	const packetSize, packetInterval = 1200, 6400 * time.Microsecond
	sender, receiver := n.houses[0].listenUDP(t), n.houses[1].listenUDP(t)
	began, packets := time.Now(), int(d/packetInterval)
	go func() {
		ticker := time.NewTicker(packetInterval)
		defer ticker.Stop()
		packet := make([]byte, packetSize)
		for range packets {
			<-ticker.C
			binary.BigEndian.PutUint64(packet, uint64(time.Since(began)))
			sender.WriteTo(packet, receiver.LocalAddr()) // an error counts as a lost packet
		}
	}()
	var delays []time.Duration
	packet := make([]byte, packetSize)
	for {
		receiver.SetReadDeadline(time.Now().Add(time.Second))
		if _, _, err := receiver.ReadFrom(packet); err != nil {
			break
		}
		delays = append(delays, time.Since(began)-time.Duration(binary.BigEndian.Uint64(packet)))
	}
	if len(delays) == 0 {
		t.Fatal("no packet of the call arrived")
	}
	slices.Sort(delays)
	return callQuality{
		medianDelay: delays[len(delays)/2],
		delay95:     delays[len(delays)*95/100],
		lossPercent: 100 * float64(packets-len(delays)) / float64(packets),
	}
}

// listenUDP returns a socket at the public address of the house, which is open until the test ends.
func (h houseNamespace) listenUDP(t *testing.T) (conn net.PacketConn) {
	must(t, h.runInside(func() (err error) {
		conn, err = net.ListenPacket("udp4", h.publicAddr.String()+":0")
		return err
	}))
	t.Cleanup(func() { conn.Close() })
	return conn
}
