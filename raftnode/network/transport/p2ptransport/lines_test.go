//go:build !race

package p2ptransport_test

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/testtier"
	"redhen/raftnode/network/transport"
)

// The tests in this file measure shares of the raw rate of a line, of which headers take about 5 %.

func fastTestLine(lossRate float64) testLine {
	return testLine{bitsPerSecond: 20e6, rtt: 50 * time.Millisecond, queue: 100 * time.Millisecond, lossRate: lossRate}
}

func withLine(t *testing.T, line testLine, test func(*natEnv)) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) { test(newNATEnv(t, line, false)) })
}

// wantShare fails the test unless the upload uses the given share of the line while during runs.
func (e *natEnv) wantShare(what string, want float64, during func()) {
	e.t.Helper()
	began, before := time.Now(), e.received.Load()
	during()
	share := float64(e.received.Load()-before) * 8 / e.line.bitsPerSecond / time.Since(began).Seconds()
	if e.t.Logf("%s: %.2f of the line", what, share); share < want {
		e.t.Errorf("want at least %v", want)
	}
}

// startStripedUpload returns when an upload has been striped for two seconds.
func (e *natEnv) startStripedUpload() transport.Stream {
	s := e.startUpload()
	e.waitForExtraConns()
	return s
}

func TestStriping_FollowsVaryingLoss(t *testing.T) {
	withLine(t, fastTestLine(0.001), func(e *natEnv) {
		upload := e.startStripedUpload()
		wait := func() { time.Sleep(3 * time.Second) }
		e.setLossRate(0.01)
		e.wantShare("after a rise to 1 %", 0.8, wait)
		e.setLossRate(0)
		e.wantShare("without loss", 0.8, wait)
		upload.Reset()
		time.Sleep(12 * time.Second)
		e.setLossRate(0.02)
		e.startUpload()
		e.wantShare("the next upload, at 2 %", 0.65, wait)
	})
}

func TestStriping_SurvivesBurstsOfLoss(t *testing.T) {
	line := fastTestLine(0.01)
	line.burstLength = 10
	withLine(t, line, func(e *natEnv) {
		e.startStripedUpload()
		e.wantShare("with bursts of ten packets", 0.75, func() { time.Sleep(3 * time.Second) })
		e.line.burstLength = 0
		e.wantShare("with outages of 100 ms", 0.5, func() {
			for range 4 {
				e.setLossRate(1)
				time.Sleep(100 * time.Millisecond)
				e.setLossRate(0.003)
				time.Sleep(time.Second)
			}
		})
	})
}

func TestStriping_FillsSlowDistantLine(t *testing.T) {
	withLine(t, testLine{bitsPerSecond: 2e6, rtt: 600 * time.Millisecond, queue: 100 * time.Millisecond, lossRate: 0.01}, func(e *natEnv) {
		e.startStripedUpload()
		time.Sleep(5 * time.Second)
		e.wantShare("from seven seconds after the extra connections opened", 0.82, func() { time.Sleep(40 * time.Second) })
	})
}

func TestStriping_YieldsToHouseholdAtShallowQueue(t *testing.T) {
	withLine(t, testLine{bitsPerSecond: 10e6, rtt: 50 * time.Millisecond, queue: 5 * time.Millisecond}, func(e *natEnv) {
		e.startStripedUpload()
		e.wantShare("alone", 0.5, func() { time.Sleep(20 * time.Second) })
		e.wantShare("beside the household's upload", 0.03, func() {
			share := e.measureHousehold(20 * time.Second)
			if e.t.Logf("the household has %.2f", share); share < 0.6 {
				e.t.Error("want 70 % of the 0.85 that it has alone")
			}
		})
	})
}
