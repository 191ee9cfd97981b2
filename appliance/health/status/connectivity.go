package status

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
)

// DiagnosisCode identifies the reason why the connection to a house is direct, relayed or down. The
// string values appear in --json output and never change.
type DiagnosisCode string

// The connectivity diagnoses.
const (
	DiagnosisPubliclyReachable  DiagnosisCode = "open"           // reachable from the internet
	DiagnosisUntested           DiagnosisCode = "untried"        // no box has tested the house from outside yet
	DiagnosisRouterUnresponsive DiagnosisCode = "router-silent"  // the router blocks inbound traffic and ignores port mapping requests
	DiagnosisRouterRefused      DiagnosisCode = "router-refuses" // the router refused a port mapping
	DiagnosisCarrierNAT         DiagnosisCode = "carrier"        // the provider shares one address among many customers
	DiagnosisFirewalled         DiagnosisCode = "filtered"       // the house has a public address, but inbound traffic is blocked
	DiagnosisUDPBlocked         DiagnosisCode = "udp-blocked"    // only outbound TCP works
	DiagnosisDirect             DiagnosisCode = "direct"
	DiagnosisStrictNAT          DiagnosisCode = "strict"  // relayed, because the routers prevent a direct connection
	DiagnosisSeekingDirectPath  DiagnosisCode = "relayed" // relayed while the search for a direct connection continues
	DiagnosisClockBehind        DiagnosisCode = "clock"   // the house is unreachable, and this box's clock is behind
	DiagnosisIsolated           DiagnosisCode = "alone"   // the house is unreachable from this box, and so are all other houses
	DiagnosisNoPublicBox        DiagnosisCode = "nobody-outside"
	DiagnosisHouseOffline       DiagnosisCode = "silent" // offline although a connection should be possible
)

// ConnectivityDiagnosis explains why the connection to a house is direct, relayed or down.
type ConnectivityDiagnosis struct {
	Code DiagnosisCode `json:"code"`
	// Reason is a translated sentence. It is empty if there is nothing to explain.
	Reason string `json:"why,omitempty"`
	// Action is the single step that would help. It is empty if none is needed.
	Action string `json:"do,omitempty"`
}

// maxClockLag is how far the local clock may lag behind other clocks before it is blamed for an
// outage.
const maxClockLag = 10 * time.Minute

// fillDiagnoses fills in the connectivity diagnosis of each house.
func (t *factIndex) fillDiagnoses(houses []House) {
	here := t.facts.Translator.Translate("reached.here")
	for _, h := range houses {
		if h.IsLocal {
			here = h.Name
		}
	}
	for i := range houses {
		h := &houses[i]
		code, house := t.diagnoseHouse(*h, len(houses)), h.Name
		if code == DiagnosisUDPBlocked && t.houseInboundObstacle(*h) != addrbook.ObstacleUDPBlocked {
			house = here // it is the local network that blocks UDP
		}
		h.Diagnosis = translateDiagnosis(t.facts.Translator, code, "house", house, "here", here, "via", stringOr(h.Connection.RelayBoxName, t.facts.Translator.Translate("another-house")), "slow", t.facts.Translator.FormatDuration(t.facts.Reachability.ClockLag))
	}
}

// translateDiagnosis builds the translated diagnosis for code from the messages "way.CODE" (the
// reason) and "way.CODE.do" (the advice). pairs holds alternating placeholder names and values.
// There are no messages for a direct connection, so its texts are empty.
func translateDiagnosis(tr *i18n.Translator, code DiagnosisCode, pairs ...any) ConnectivityDiagnosis {
	translate := func(key string) string {
		if !tr.HasMessage(key) {
			return ""
		}
		return i18n.Capitalize(tr.Translate(key, pairs...))
	}
	return ConnectivityDiagnosis{Code: code, Reason: translate("way." + string(code)), Action: translate("way." + string(code) + ".do")}
}

// diagnoseHouse determines why the connection to the house h is direct, relayed or down. The
// argument houses is the number of houses in the circle.
func (t *factIndex) diagnoseHouse(h House, houses int) DiagnosisCode {
	switch h.Connection.Kind {
	case ConnLocal:
		return diagnoseObstacle(t.facts.Reachability.InboundObstacle)
	case ConnDirect, ConnHeartbeatOnly:
		return DiagnosisDirect
	case ConnRelayed:
		return t.diagnoseRelayed(h)
	}
	switch {
	case t.facts.Reachability.ClockLag > maxClockLag:
		return DiagnosisClockBehind
	case houses > 2 && len(t.offlineHouses()) == houses-1:
		return DiagnosisIsolated
	case !t.facts.AnyBoxInternetReachable && t.houseInboundObstacle(h) != addrbook.ObstacleNone:
		return DiagnosisNoPublicBox
	}
	return DiagnosisHouseOffline
}

// diagnoseRelayed determines what prevents a direct connection to a house.
func (t *factIndex) diagnoseRelayed(h House) DiagnosisCode {
	ours, theirs := t.facts.Reachability.InboundObstacle, t.houseInboundObstacle(h)
	switch {
	case ours == addrbook.ObstacleUDPBlocked || theirs == addrbook.ObstacleUDPBlocked:
		return DiagnosisUDPBlocked
	case ours != addrbook.ObstacleNone && theirs != addrbook.ObstacleNone && t.facts.Now.Sub(h.Connection.Since) > time.Minute:
		return DiagnosisStrictNAT
	}
	return DiagnosisSeekingDirectPath
}

// houseInboundObstacle returns what blocks inbound connections to a house, such as a NAT or a
// firewall. It returns ObstacleNone if any box of the house is reachable, and otherwise the first
// obstacle that is known for one of its boxes.
func (t *factIndex) houseInboundObstacle(h House) addrbook.Obstacle {
	obstacle := addrbook.ObstacleUnknown
	for _, b := range h.Boxes {
		if candidate := t.boxInboundObstacle(b.ID); candidate == addrbook.ObstacleNone || obstacle == addrbook.ObstacleUnknown {
			obstacle = candidate
		}
	}
	return obstacle
}

func (t *factIndex) boxInboundObstacle(box ident.BoxID) addrbook.Obstacle {
	return t.facts.InboundObstacles[box]
}

func diagnoseObstacle(obstacle addrbook.Obstacle) DiagnosisCode {
	switch obstacle {
	case addrbook.ObstacleNone:
		return DiagnosisPubliclyReachable
	case addrbook.ObstacleNoPortMapping:
		return DiagnosisRouterUnresponsive
	case addrbook.ObstacleMappingRefused:
		return DiagnosisRouterRefused
	case addrbook.ObstacleCarrierNAT:
		return DiagnosisCarrierNAT
	case addrbook.ObstacleFirewall:
		return DiagnosisFirewalled
	case addrbook.ObstacleUDPBlocked:
		return DiagnosisUDPBlocked
	}
	return DiagnosisUntested
}
