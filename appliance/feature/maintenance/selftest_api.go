package maintenance

import (
	"time"

	"redhen/appliance/frontend/api"
)

var (
	// StartSelfTest starts a self-test, and returns without waiting for its results.
	StartSelfTest = api.Op[SelfTestRequest, SelfTestReport]{Route: "POST /v1/selftest", Access: api.BoxKeeper}
	// GetSelfTestReport returns the report of the running or the last self-test.
	GetSelfTestReport = api.Op[api.None, SelfTestReport]{Route: "GET /v1/selftest", Access: api.BoxKeeper, Harmless: true}
)

// SelfTestRequest starts a test of the box's hardware.
type SelfTestRequest struct {
	Full bool `json:"full,omitempty"` // also test the second slot and the watchdog, which restarts a box that boots from a card
}

// SelfTestReport is the outcome of a self-test, as far as the test has come.
type SelfTestReport struct {
	Full      bool             `json:"full"`    // the full test was requested
	Running   bool             `json:"running"` // more results will follow
	StartedAt time.Time        `json:"started"`
	Problems  int              `json:"problems"` // the number of parts that have a problem
	Summary   string           `json:"summary"`  // one sentence
	Results   []SelfTestResult `json:"results"`
	Overview  string           `json:"overview"` // the results as text
	Text      string           `json:"text"`     // the overview, the kernel's warnings and the system files
}

// SelfTestResult is the result for one part of a box.
type SelfTestResult struct {
	Part    string   `json:"part"`              // board, network, radio, clock, disk, flush, speed, power, heat, slot or watchdog
	Verdict string   `json:"verdict"`           // ok, problem or not-tried
	Message string   `json:"message"`           // what the check found
	Advice  string   `json:"advice,omitempty"`  // what to do about a problem
	Details []string `json:"details,omitempty"` // technical facts
}
