//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"redhen/provision/sleep"
)

// lossyLine returns a line of 40 Mbit/s and 50 ms that loses the given fraction of its packets.
func lossyLine(lossRate float64) Line {
	return Line{BytesPerSecond: UplinkBytesPerSecond, RoundTripTime: 50 * time.Millisecond, MaxQueueDelay: maxQueueDelay, LossRate: lossRate}
}

// burstyLine returns a lossyLine that loses 1 % of its packets in bursts of the given mean length.
// A length of 2 is the Gilbert-Elliott preset for Wi-Fi in the network emulator str0m-netem
// (GilbertElliot::wifi), and 10 is what its documentation calls severe.
func burstyLine(burstLength float64) Line {
	line := lossyLine(0.01)
	line.BurstLength = burstLength
	return line
}

// varyLoss changes the loss rate of the line every three seconds, to each of the rates in turn,
// until stop is called. Without rates it does nothing.
func (n testNetwork) varyLoss(t *testing.T, line Line, rates []float64) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for i := 0; len(rates) > 0 && sleep.For(ctx, 3*time.Second) == nil; i++ {
			line.LossRate = rates[i%len(rates)]
			n.SetLine(line)
		}
	}()
	return cancel
}

// payloadIn returns the bytes that the line carries in d, without IP and TCP headers.
func (l Line) payloadIn(d time.Duration) float64 {
	return l.BytesPerSecond * payloadBytesPerSecond / UplinkBytesPerSecond * d.Seconds()
}

// TestLoss_ShareOfLine measures how much of a lossy line the replication of a large file uses, from
// the start of the upload until the other house has stored the file.
func TestLoss_ShareOfLine(t *testing.T) {
	requireTools(t)
	for _, tt := range []struct {
		name     string
		line     Line
		duration time.Duration // how long the file takes at the full rate
	}{
		{"loss_0.1", lossyLine(0.001), 43 * time.Second},
		{"loss_1", lossyLine(0.01), 43 * time.Second},
		{"loss_far", Line{BytesPerSecond: 2e6 / 8, RoundTripTime: 600 * time.Millisecond, MaxQueueDelay: maxQueueDelay, LossRate: 0.01}, 70 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			measureShareOfLine(t, tt.name, tt.line, tt.duration, nil)
		})
	}
}

// TestLoss_UnsteadyLines is like TestLoss_ShareOfLine for lines whose loss varies or comes in bursts.
func TestLoss_UnsteadyLines(t *testing.T) {
	requireTools(t)
	runBesideIdle(t)
	const duration = 24 * time.Second
	t.Run("loss_varying", func(t *testing.T) {
		measureShareOfLine(t, "loss_varying", lossyLine(0.001), duration, []float64{0.01, 0, 0.02, 0.001})
	})
	for name, line := range map[string]Line{"loss_bursts_2": burstyLine(2), "loss_bursts_10": burstyLine(10)} {
		t.Run(name, func(t *testing.T) { measureShareOfLine(t, name, line, duration, nil) })
	}
}

// measureShareOfLine replicates a file that takes the given time at the full rate of the line. See
// varyLoss for laterLossRates.
func measureShareOfLine(t *testing.T, name string, line Line, duration time.Duration, laterLossRates []float64) {
	c := newCircle(t, t.TempDir(), t.TempDir())
	a, b := c.boxes[0], c.boxes[1]
	mia, ben := c.addUserLedBy(t, a, "mia"), c.addUserLedBy(t, a, "ben")
	c.SetLine(line)
	reference := newTestNetwork(t, 2)
	reference.SetLine(line)
	stopVarying := reference.varyLoss(t, line, laterLossRates)
	bbr := reference.measureTCP(t, line, "bbr", duration/2)
	stopVarying()

	stopWrites := startSmallWrites(t, ben.clientFor(a))
	defer c.varyLoss(t, line, laterLossRates)()
	size, began := int64(line.payloadIn(duration)), time.Now()
	startUpload(t, a, mia, size)
	var stored int64
	for stored < size && time.Since(began) < duration*3/2 {
		time.Sleep(100 * time.Millisecond)
		stored = b.pollChunkBytes()
	}
	printMeasurement(name, 100*float64(stored)/line.payloadIn(time.Since(began)), "%", bbr)
	printMeasurement(name+"_write_meanwhile", milliseconds(stopWrites()), "ms", milliseconds(line.RoundTripTime))
}

// TestLoss_AfterRise measures the upload of a file of 20 MiB just after the loss rose from 0.1 to
// 1 %, until the other house has stored it. Another file was uploaded before the rise.
func TestLoss_AfterRise(t *testing.T) {
	requireTools(t)
	runBesideIdle(t)
	const size = 20 << 20
	c := newCircle(t, t.TempDir(), t.TempDir())
	mia := c.addUserLedBy(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	line := lossyLine(0.01)
	c.SetLine(line)
	bbr := c.measureTCP(t, line, "bbr", 5*time.Second)
	c.SetLine(lossyLine(0.001))
	upload := func(name string, total int64) {
		must(t, mia.putFile(name, randomData(size)))
		eventually(t, func() error {
			if stored := c.boxes[1].pollChunkBytes(); stored < total {
				return fmt.Errorf("the other house has %d of %d bytes", stored, total)
			}
			return nil
		})
	}
	upload("before", size)
	c.SetLine(line)
	took := timeCall(func() { upload("after", 2*size) })
	printMeasurement("loss_after_rise", 100*size/line.payloadIn(took), "%", bbr)
}

// startUpload uploads a file in the background. When the test ends, it kills the box to abort an
// unfinished upload.
func startUpload(t *testing.T, at *testBox, user testUser, size int64) {
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := user.clientFor(at).putFile("video", randomData(size)); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { at.Kill(); wg.Wait() })
}

// measureTCP sends from the first house to the second for d, on one TCP connection with the given
// congestion control. It returns the percentage of the line that the connection used.
func (n testNetwork) measureTCP(t *testing.T, line Line, congestionControl string, d time.Duration) float64 {
	var listener net.Listener
	must(t, n.houses[1].runInside(func() (err error) {
		listener, err = net.Listen("tcp4", n.houses[1].publicAddr.String()+":0")
		return err
	}))
	defer listener.Close()
	var sender net.Conn
	must(t, n.houses[0].runInside(func() (err error) {
		sender, err = dialTCP(t.Context(), listener.Addr().String(), congestionControl)
		return err
	}))
	defer sender.Close()
	go io.Copy(sender, randomData(2*int64(line.payloadIn(d)))) // ends when sender is closed
	receiver, err := listener.Accept()
	must(t, err)
	defer receiver.Close()
	receiver.SetReadDeadline(time.Now().Add(d))
	received, err := io.Copy(io.Discard, receiver)
	if !os.IsTimeout(err) {
		t.Fatalf("the TCP connection ended early: %v", err)
	}
	return 100 * float64(received) / line.payloadIn(d)
}

func dialTCP(ctx context.Context, addr, congestionControl string) (net.Conn, error) {
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		raw.Control(func(fd uintptr) {
			err = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, congestionControl)
		})
		return err
	}}
	return dialer.DialContext(ctx, "tcp4", addr)
}

// runInside calls fn on a thread in the network namespace of the house. The sockets that fn creates
// stay in that namespace.
func (h houseNamespace) runInside(fn func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer original.Close()
	house, err := os.Open("/run/netns/" + h.name)
	if err != nil {
		return err
	}
	defer house.Close()
	if err := unix.Setns(int(house.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(fn(), unix.Setns(int(original.Fd()), unix.CLONE_NEWNET))
}
