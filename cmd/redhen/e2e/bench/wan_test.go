package bench

import (
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// TestWAN_AppliesDelayRateAndQueueLimit checks that the simulated network has the documented delay,
// rate, queue length, policing and loss, and that a blackholed house receives nothing.
func TestWAN_AppliesDelayRateAndQueueLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := netip.MustParseAddr("8.1.0.1"), netip.MustParseAddr("8.1.0.2")
		atA, wanA := net.Pipe()
		atB, wanB := net.Pipe()
		defer atA.Close()
		defer atB.Close()
		wan := NewWAN(map[netip.Addr]io.ReadWriter{a: wanA, b: wanB})
		go wan.Run(t.Context())
		packet := make([]byte, 1000) // takes 0.2 ms on the uplink
		packet[0] = 0x45
		copy(packet[16:], b.AsSlice())
		burst := func(n int) (arrived int, last time.Duration) {
			began := time.Now()
			for range n {
				atA.Write(packet)
			}
			atB.SetReadDeadline(began.Add(time.Second))
			for ; ; arrived++ {
				if _, err := atB.Read(make([]byte, 1500)); err != nil {
					return arrived, last
				}
				last = time.Since(began)
			}
		}
		want := func(what string, n, wanted int, after time.Duration) {
			t.Helper()
			if arrived, last := burst(n); arrived != wanted || last != after {
				t.Errorf("%s: %d arrived, the last after %v; want %d after %v", what, arrived, last, wanted, after)
			}
		}
		want("one packet", 1, 1, 50200*time.Microsecond)
		want("more than the queue holds", 1000, 501, 150200*time.Microsecond)
		wan.SetUnthrottled(true)
		want("on a free line", 1000, 1000, 0)
		wan.SetBlackholed(b, true)
		want("to a silent house", 1, 0, 0)
		if got := wan.BytesSent(a, b); got != 2002*1000 || wan.BytesSent(b, a) != 0 {
			t.Errorf("counted %d bytes there and %d back", got, wan.BytesSent(b, a))
		}
		wan.SetUnthrottled(false)
		wan.SetBlackholed(b, false)
		wan.SetLine(Line{BytesPerSecond: 1e6, RoundTripTime: 50 * time.Millisecond, MaxQueueDelay: 10 * time.Millisecond, Policed: true})
		want("through a policer", 100, 11, 25*time.Millisecond)
		wan.SetLine(Line{BytesPerSecond: 1e8, MaxQueueDelay: time.Second, LossRate: 0.01})
		if arrived, _ := burst(10000); arrived < 9870 || arrived > 9930 {
			t.Errorf("at 1 %% loss, %d of 10000 packets arrived", arrived)
		}
	})
}

func TestLine_LosesPacketsInBursts(t *testing.T) {
	line, random := Line{LossRate: 0.01, BurstLength: 10}, rand.New(rand.NewPCG(1, 1))
	var lost, bursts int
	var wasLost bool
	for range 1_000_000 {
		isLost := random.Float64() < line.lossChance(wasLost)
		if isLost {
			lost++
		}
		if isLost && !wasLost {
			bursts++
		}
		wasLost = isLost
	}
	if lost < 9000 || lost > 11000 || bursts < 900 || bursts > 1100 {
		t.Errorf("%d of a million packets were lost in %d bursts", lost, bursts)
	}
}
