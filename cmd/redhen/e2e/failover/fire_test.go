//go:build e2e

package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
)

const (
	maxOutage = 45 * time.Second
	maxLoss   = 2 * time.Second
)

func TestFire_ServiceMovesToAnotherHouse(t *testing.T) {
	houses := newCircle(t, 3)
	holder, standby, visitor := houses[0], houses[1], houses[2]
	holder.startRunner(notesCommand(t))
	visitor.waitForPage("/")
	standby.startRunner(notesCommand(t))
	checkFire(holder, visitor.addNote, func() string { return visitor.waitForPage("/") })
	visitor.addNote("after")
	standby.checkIntegrity()
}

// checkFire writes for five seconds and destroys the holder's house right after the last write. It
// checks how long readAll waits for the service, and how many seconds of writes are missing.
func checkFire(holder *house, write func(text string), readAll func() string) {
	t := holder.t
	text := func(i int) string { return fmt.Sprintf("entry-%03d", i) }
	var acknowledged []time.Time
	for len(acknowledged) < 10 || time.Since(acknowledged[0]) < 5*time.Second {
		time.Sleep(125 * time.Millisecond)
		write(text(len(acknowledged)))
		acknowledged = append(acknowledged, time.Now())
	}
	fire := time.Now()
	holder.destroy()
	all := readAll()
	outage, loss, lost := time.Since(fire), time.Duration(0), 0
	for i, at := range acknowledged {
		if !strings.Contains(all, text(i)) {
			loss, lost = max(loss, fire.Sub(at)), lost+1
		}
	}
	fmt.Printf("service_answered_at_another_house_after %.1f s\nservice_database_lost %.2f s\nservice_writes_lost %d of %d\n", outage.Seconds(), loss.Seconds(), lost, len(acknowledged))
	slack := time.Duration(2) // in .ci/run, other steps compete for the processor
	if testtier.Night {
		slack = 1
	}
	if outage > slack*maxOutage || loss > slack*maxLoss {
		t.Errorf("the outage was %v and the loss %v, want at most %v and %v", outage, loss, slack*maxOutage, slack*maxLoss)
	}
}
