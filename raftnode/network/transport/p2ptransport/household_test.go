//go:build !race || long

package p2ptransport_test

import (
	"encoding/binary"
	"net"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
)

// measureHousehold uploads from another machine in Anna's house for d, and returns the share of the
// line that arrived. The sender follows CUBIC in its Reno-friendly region (RFC 9438, section 4.3),
// in which TCP stays on lines of this size. Like Linux by default, it does not pace its packets.
func (e *natEnv) measureHousehold(d time.Duration) float64 {
	const packetSize, decrease, increase = 1500, 0.7, 3 * 0.3 / 1.7
	listen := func(m *p2ptest.Machine, faults *lineFaults) net.PacketConn {
		conn, err := faults.wrap(m.HostConfig(p2p.Config{}).ListenUDP)("udp", &net.UDPAddr{})
		if err != nil {
			e.t.Fatal(err)
		}
		return conn
	}
	sender, receiver := listen(e.anna.router.AddMachine(), e.anna.faults), listen(e.internet.AddMachine(), e.bert.faults)
	defer sender.Close()
	defer receiver.Close()
	go func() { // acknowledges each packet with its number and the number of packets that have arrived
		for b, count := make([]byte, packetSize), uint64(1); ; count++ {
			_, from, err := receiver.ReadFrom(b)
			if err != nil {
				return
			}
			receiver.(faultyConn).PacketConn.WriteTo(binary.BigEndian.AppendUint64(b[:8], count), from)
		}
	}()
	var sent, acked, arrived, lost, recoveryEnd uint64
	window, b := 10.0, make([]byte, packetSize-28)
	for end := time.Now().Add(d); time.Now().Before(end); {
		for float64(sent-acked) < window {
			sent++
			binary.BigEndian.PutUint64(b, sent)
			sender.WriteTo(b, receiver.LocalAddr())
		}
		sender.SetReadDeadline(time.Now().Add(e.line.rtt + 200*time.Millisecond))
		if _, _, err := sender.ReadFrom(b); err != nil {
			acked, window = sent, 2
			continue
		}
		acked, arrived = max(acked, binary.BigEndian.Uint64(b)), max(arrived, binary.BigEndian.Uint64(b[8:]))
		switch {
		case acked <= recoveryEnd:
		case acked-arrived > lost:
			window, recoveryEnd = max(2, window*decrease), sent
		case recoveryEnd == 0:
			window++
		default:
			window += increase / window
		}
		lost = acked - arrived
	}
	return float64(arrived) * packetSize * 8 / e.line.bitsPerSecond / d.Seconds()
}
