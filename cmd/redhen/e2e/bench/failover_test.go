//go:build bench

package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
)

const (
	failoverRuns      = 5               // per measurement
	spaceSleepDelay   = 8 * time.Second // after this long without a write, a space's Raft group has gone to sleep (quiesced)
	minOutageDuration = 5 * time.Second // after a shorter outage, peers consider the link unstable and use longer timeouts for a while
)

// TestWrite_SmallWriteLatency measures a small write, both at the leader's house and at a
// follower's house.
func TestWrite_SmallWriteLatency(t *testing.T) {
	requireTools(t, "etcd")
	c := newThreeHouseCircle(t)
	mia := c.addUserLedBy(t, c.boxes[0], "mia")
	atLeader, atFollower := mia.clientFor(c.boxes[0]), mia.clientFor(c.boxes[1])
	printMeasurement("write", milliseconds(medianDuration(11, func() { must(t, atLeader.putDurable("note", randomData(100))) })), "ms", milliseconds(RoundTripTime))
	printMeasurement("write_elsewhere", milliseconds(medianDuration(11, func() { must(t, atFollower.putDurable("note", randomData(100))) })), "ms", milliseconds(RoundTripTime))
	e := newEtcdCluster(t)
	leader, follower := e.leaderAndFollower(t)
	printMeasurement("write_etcd", milliseconds(medianDuration(11, func() { must(t, e.putKey(t.Context(), leader)) })), "ms", milliseconds(RoundTripTime))
	printMeasurement("write_elsewhere_etcd", milliseconds(medianDuration(11, func() { must(t, e.putKey(t.Context(), follower)) })), "ms", milliseconds(RoundTripTime))
}

// TestSilence_LeaderFailoverTime measures how long a write at another house takes after the
// leader's house starts to drop all packets.
func TestSilence_LeaderFailoverTime(t *testing.T) {
	requireTools(t, "etcd")
	t.Parallel()
	var etcdTimes []time.Duration
	t.Run("etcd", func(t *testing.T) { etcdTimes = measureEtcdFailovers(t) })
	if len(etcdTimes) == 0 {
		t.FailNow()
	}
	c := newThreeHouseCircle(t)
	for _, space := range []struct {
		state    string
		idleTime time.Duration
	}{{"awake", 0}, {"asleep", spaceSleepDelay}} {
		var durations []time.Duration
		for i := range failoverRuns {
			durations = append(durations, c.measureFailover(t, fmt.Sprint(space.state, i), space.idleTime))
		}
		printMeasurement("silence_"+space.state+"_median", median(durations).Seconds(), "s", median(etcdTimes).Seconds())
		printMeasurement("silence_"+space.state+"_most", slices.Max(durations).Seconds(), "s", slices.Max(etcdTimes).Seconds())
	}
}

// measureFailover makes the box that is the Raft leader of the circle state also the leader of a
// new user's space. It waits for idleTime and then drops all packets to and from that box's house.
// It returns how long the user's next write takes at another house.
func (c testCircle) measureFailover(t *testing.T, login string, idleTime time.Duration) time.Duration {
	leader := c.shardLeaders(t, c.boxes[0])[ident.CircleShard.String()]
	p := c.addUserLedBy(t, leader, login)
	for end := time.Now().Add(rand.N(time.Second)); time.Now().Before(end); { // pick a random moment between two heartbeats
		must(t, p.clientFor(leader).putDurable("note", randomData(100)))
	}
	time.Sleep(idleTime)
	c.SetBlackholed(leader.publicAddr, true)
	d := p.clientFor(c.boxAfter(leader, 1+rand.N(2)))
	waited := timeCall(func() { eventually(t, func() error { return d.putDurable("next", randomData(100)) }) })
	time.Sleep(minOutageDuration - waited)
	c.SetBlackholed(leader.publicAddr, false)
	c.waitUntilReplicated(t)
	return waited
}

func measureEtcdFailovers(t *testing.T) (durations []time.Duration) {
	e := newEtcdCluster(t)
	for range failoverRuns {
		leader, follower := e.leaderAndFollower(t)
		must(t, e.putKey(t.Context(), leader))
		e.SetBlackholed(leader.publicAddr, true)
		durations = append(durations, timeCall(func() { e.putUntilAccepted(t, follower) }))
		e.SetBlackholed(leader.publicAddr, false)
		time.Sleep(3 * time.Second) // the returning member triggers another election
		e.waitUntilWritable(t)
	}
	return durations
}
