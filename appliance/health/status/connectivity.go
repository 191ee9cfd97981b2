package status

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
)

// DiagnosisCode names why a house is reached as it is. The texts are shown by --json and
// never change.
type DiagnosisCode string

// The ways.
const (
	DiagnosisPubliclyReachable  DiagnosisCode = "open"           // can be called from the internet
	DiagnosisUntested           DiagnosisCode = "untried"        // nobody outside has tried yet
	DiagnosisRouterUnresponsive DiagnosisCode = "router-silent"  // lets nobody in, and cannot be asked
	DiagnosisRouterRefused      DiagnosisCode = "router-refuses" // was asked and refused
	DiagnosisCarrierNAT         DiagnosisCode = "carrier"        // the provider shares one address among many
	DiagnosisFirewalled         DiagnosisCode = "filtered"       // its own address, and nobody gets in
	DiagnosisUDPBlocked         DiagnosisCode = "udp-blocked"    // only TCP gets out
	DiagnosisDirect             DiagnosisCode = "direct"
	DiagnosisStrictNAT          DiagnosisCode = "strict"  // relayed, since the routers let no direct way be found
	DiagnosisSeekingDirectPath  DiagnosisCode = "relayed" // relayed, and a direct way is still looked for
	DiagnosisClockBehind        DiagnosisCode = "clock"   // away: our clock is wrong
	DiagnosisIsolated           DiagnosisCode = "alone"   // away, like everybody
	DiagnosisNoPublicBox        DiagnosisCode = "nobody-outside"
	DiagnosisHouseOffline       DiagnosisCode = "silent" // away, though it could be called
)

// ConnectivityDiagnosis says why a house is reached as it is.
type ConnectivityDiagnosis struct {
	Code DiagnosisCode `json:"code"`
	// Reason is a sentence; empty where there is nothing to explain.
	Reason string `json:"why,omitempty"`
	// Action is the one thing that would help; empty where nothing needs to.
	Action string `json:"do,omitempty"`
}

// maxClockLag is how far the own clock may be behind others' before it is the reason.
const maxClockLag = 10 * time.Minute

// fillDiagnoses fills in the ways of the houses.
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
		if code == DiagnosisUDPBlocked && t.houseObstacle(*h) != addrbook.ObstacleUDPBlocked {
			house = here // it is our network that lets none out
		}
		h.Diagnosis = translateDiagnosis(t.facts.Translator, code, "house", house, "here", here, "via", stringOr(h.Connection.Via, t.facts.Translator.Translate("another-house")), "slow", t.facts.Translator.FormatDuration(t.facts.Reachability.ClockLag))
	}
}

// translateDiagnosis says a way in words, "way.CODE" and "way.CODE.do"; a direct one needs none.
func translateDiagnosis(tr *i18n.Translator, code DiagnosisCode, pairs ...any) ConnectivityDiagnosis {
	translate := func(key string) string {
		if !tr.HasMessage(key) {
			return ""
		}
		return i18n.Capitalize(tr.Translate(key, pairs...))
	}
	return ConnectivityDiagnosis{Code: code, Reason: translate("way." + string(code)), Action: translate("way." + string(code) + ".do")}
}

// diagnoseHouse finds the reason for how a house is reached.
func (t *factIndex) diagnoseHouse(h House, houses int) DiagnosisCode {
	switch h.Connection.Kind {
	case ConnLocal:
		return diagnoseObstacle(t.facts.Reachability.Obstacle)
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
	case !t.facts.InternetReachable && t.houseObstacle(h) != addrbook.ObstacleNone:
		return DiagnosisNoPublicBox
	}
	return DiagnosisHouseOffline
}

// diagnoseRelayed finds what keeps two boxes from a direct way.
func (t *factIndex) diagnoseRelayed(h House) DiagnosisCode {
	ours, theirs := t.facts.Reachability.Obstacle, t.houseObstacle(h)
	switch {
	case ours == addrbook.ObstacleUDPBlocked || theirs == addrbook.ObstacleUDPBlocked:
		return DiagnosisUDPBlocked
	case ours != addrbook.ObstacleNone && theirs != addrbook.ObstacleNone && t.facts.Now.Sub(h.Connection.Since) > time.Minute:
		return DiagnosisStrictNAT
	}
	return DiagnosisSeekingDirectPath
}

// houseObstacle is the lowest wall of the house's boxes.
func (t *factIndex) houseObstacle(h House) addrbook.Obstacle {
	obstacle := addrbook.ObstacleUnknown
	for _, b := range h.Boxes {
		if candidate := t.boxObstacle(b.ID); candidate == addrbook.ObstacleNone || obstacle == addrbook.ObstacleUnknown {
			obstacle = candidate
		}
	}
	return obstacle
}

func (t *factIndex) boxObstacle(box ident.BoxID) addrbook.Obstacle { return t.facts.Obstacles[box] }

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
