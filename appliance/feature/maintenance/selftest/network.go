package selftest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/beevik/ntp"

	"redhen/appliance/system/clocksync"
	"redhen/board"
	"redhen/board/clock"
	"redhen/board/ethernet"
	"redhen/board/wifi"
	"redhen/provision/sleep"
)

// Network is what a box knows about its connections.
type Network struct {
	HasAddress bool        // a network has assigned an IP address to the box
	PeerCount  int         // other boxes in the circle
	PeerClocks []time.Time // of the boxes that are connected now
}

const (
	// settleTimeout is how long a check waits for DHCP or a Wi-Fi scan. A test that the card requests
	// starts right after the boot.
	settleTimeout = 30 * time.Second
	// weakSignal is the strength below which Wi-Fi loses many packets, in hundredths of a dBm.
	weakSignal = -8000
	// timeServerTimeout limits each NTP query.
	timeServerTimeout = 5 * time.Second
)

// waitUntil polls cond every second until it holds, settleTimeout has passed or ctx is done.
func waitUntil(ctx context.Context, cond func() bool) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for !cond() && sleep.For(ctx, time.Second) == nil {
	}
}

// QueryInternetClock returns how far a time server is ahead of this machine. It asks the NTP pool
// from which a box that boots from a card sets its clock.
func QueryInternetClock(ctx context.Context) (offset time.Duration, err error) {
	servers, err := clocksync.LookUpTimeServers(ctx)
	for _, server := range servers[:min(len(servers), 2)] {
		var r *ntp.Response
		if r, err = ntp.QueryWithOptions(server, ntp.QueryOptions{Timeout: timeServerTimeout}); err == nil {
			if err = r.Validate(); err == nil {
				return r.ClockOffset, nil
			}
		}
	}
	return 0, err
}

func (t *Tester) wifiState() (s wifi.State, hasRadio bool) {
	if t.cfg.Wifi == nil {
		return s, false
	}
	return t.cfg.Wifi()
}

func (t *Tester) checkNetwork(ctx context.Context) []Result {
	waitUntil(ctx, func() bool { return t.cfg.Network().HasAddress })
	n := t.cfg.Network()
	radio, _ := t.wifiState()
	hasCable, isSlow, details := t.inspectPorts()
	details = append(details, fmt.Sprintf("%d of %d other boxes connected", len(n.PeerClocks), n.PeerCount))
	r := passed(PartNetwork, "selftest.network.ok")
	switch {
	case !n.HasAddress && !hasCable && radio.CurrentLink.SSID == "":
		r = problem(PartNetwork, "selftest.network.no-link", "selftest.do.cable")
	case !n.HasAddress:
		r = problem(PartNetwork, "selftest.network.no-address", "selftest.do.router")
	case isSlow:
		r = problem(PartNetwork, "selftest.network.slow", "selftest.do.other-cable")
	case t.failsToResolveNames(ctx):
		r = problem(PartNetwork, "selftest.network.no-internet", "selftest.do.router")
	}
	return []Result{r.with(details...)}
}

// inspectPorts describes the Ethernet ports by number, because the name of a USB adapter may
// contain its MAC address. A link is slow if it has fallen back to 10 Mbit/s or to half duplex.
func (t *Tester) inspectPorts() (hasCable, isSlow bool, details []string) {
	for i, p := range ethernet.ListPorts(t.cfg.MachineFS) {
		dir, link := "sys/class/net/"+p.Name, "no cable"
		if p.HasCarrier {
			hasCable, link = true, "connected"
			if speed, _ := strconv.Atoi(readText(t.cfg.MachineFS, dir+"/speed")); speed > 0 { // -1 if unknown
				duplex := readText(t.cfg.MachineFS, dir+"/duplex")
				link, isSlow = fmt.Sprintf("%d Mbit/s, %s duplex", speed, duplex), isSlow || speed < 100 || duplex == "half"
			}
		}
		details = append(details, fmt.Sprintf("Ethernet port %d (%s): %s", i+1, driverOf(t.cfg.MachineFS, dir+"/device"), link))
	}
	return hasCable, isSlow, details
}

// failsToResolveNames reports whether the box cannot look up the name of its time server. An
// unanswered NTP query does not count, because some networks block only NTP.
func (t *Tester) failsToResolveNames(ctx context.Context) bool {
	if t.cfg.InternetClockOffset == nil {
		return false
	}
	_, err := t.cfg.InternetClockOffset(ctx)
	_, failed := errors.AsType[*net.DNSError](err)
	return failed
}

func (t *Tester) checkRadio(ctx context.Context) []Result {
	if t.cfg.Wifi == nil {
		return []Result{notTried(PartRadio, "selftest.skip.installed")}
	}
	waitUntil(ctx, func() bool {
		s, hasRadio := t.cfg.Wifi()
		mayAppear := board.Read(t.cfg.MachineFS).Uptime < 2*settleTimeout && hasSDIOChip(t.cfg.MachineFS)
		return !hasRadio && !mayAppear || s.CurrentLink.SSID != "" || s.JoinFailure != wifi.NoFailure || len(s.VisibleNetworks) > 0
	})
	s, hasRadio := t.cfg.Wifi()
	signal := s.CurrentLink.SignalStrength / 100
	r := passed(PartRadio, "selftest.radio.scans", "n", len(s.VisibleNetworks))
	switch {
	case !hasRadio:
		r = notTried(PartRadio, "selftest.radio.none")
	case s.JoinFailure == wifi.FailureNoFirmware:
		r = problem(PartRadio, "selftest.radio.no-firmware", "selftest.do.firmware")
	case s.CurrentLink.SSID != "" && s.CurrentLink.SignalStrength < weakSignal:
		r = problem(PartRadio, "selftest.radio.weak", "selftest.do.closer", "signal", signal)
	case s.CurrentLink.SSID != "":
		r = passed(PartRadio, "selftest.radio.joined", "signal", signal)
	case s.JoinFailure != wifi.NoFailure:
		r = problem(PartRadio, "selftest.radio.no-join", "selftest.do.wifi").with("reason: " + string(s.JoinFailure))
	case len(s.VisibleNetworks) == 0:
		r = problem(PartRadio, "selftest.radio.deaf", "selftest.do.closer")
	}
	return []Result{r}
}

// checkClock compares the system clock with a time server, or else with the other boxes.
func (t *Tester) checkClock(ctx context.Context) []Result {
	offset, source := t.clockOffset(ctx)
	now, rtc := time.Now(), board.Read(t.cfg.MachineFS).RTC
	r := passed(PartClock, "selftest.clock.ok")
	switch {
	case now.Unix() < clock.MinValidUnixTime:
		r = problem(PartClock, "selftest.clock.unset", "selftest.do.clock", "year", now.Year())
	case source == "":
		r = notTried(PartClock, "selftest.clock.alone")
	case offset.Abs() > clock.MaxToleratedLag:
		r = problem(PartClock, "selftest.clock.wrong", "selftest.do.clock", "minutes", int(offset.Abs().Minutes()))
	}
	if source != "" {
		r = r.with(fmt.Sprintf("%+.1f s from %s", -offset.Seconds(), source))
	}
	if rtc.RTCDriverName == "" {
		return []Result{r.with("no real-time clock")}
	}
	return []Result{r.with(fmt.Sprintf("real-time clock %s, appears to keep time while off: %t", rtc.RTCDriverName, rtc.KeepsTimeWhileOff(now)))}
}

// clockOffset returns how far a reference clock is ahead of this box, and a description of that
// clock. The description is empty if there is none. One box that agrees is enough, so that a wrong
// clock elsewhere is not blamed on this box.
func (t *Tester) clockOffset(ctx context.Context) (offset time.Duration, source string) {
	if t.cfg.InternetClockOffset != nil {
		if offset, err := t.cfg.InternetClockOffset(ctx); err == nil {
			return offset, "a time server"
		}
	}
	for _, peer := range t.cfg.Network().PeerClocks {
		if d := time.Until(peer); peer.Unix() >= clock.MinValidUnixTime && (source == "" || d.Abs() < offset.Abs()) {
			offset, source = d, "another box"
		}
	}
	return offset, source
}
