//go:build e2e && night

package hosted

import (
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A box that is killed, paused or disconnected loses the program to another box. When it returns, it
// ends its container, and later continues the other box's history instead of its own.
func TestFaults_LeaveOneHistory(t *testing.T) {
	withInternet(t, func(n *internet) {
		a := installNotes(n.newCircle(3), runtime.GOARCH)
		a.allowEverywhere()
		holder := a.houses[0]
		for _, fault := range []struct {
			name  string
			begin func(*house) (end func())
		}{
			{"killed", func(h *house) func() { h.box.Kill(); return h.startBox }},
			{"paused", func(h *house) func() {
				must(t, syscall.Kill(h.box.PID(), syscall.SIGSTOP))
				return func() { must(t, syscall.Kill(h.box.PID(), syscall.SIGCONT)) }
			}},
			{"disconnected", func(h *house) func() {
				reconnect := h.cutLine()
				must(t, h.writeNote("unreplicated-note"))
				return reconnect
			}},
		} {
			t.Log("the box at", holder.name, "will be", fault.name)
			holder.awaitReplication(3)
			earlier, others := holder.readNotes(), a.housesExcept(holder)
			stop := n.keepWriting(fault.name, others[0].writeNote)
			time.Sleep(maxLoss + 3*time.Second)
			acks, failedAt := stop(), time.Now()
			end := fault.begin(holder)

			successor := a.awaitHolder(others, "running")
			history := others[0].readNotes()
			if outage := time.Since(failedAt); outage > maxOutage || !strings.HasPrefix(history, earlier) || strings.Contains(history, "unreplicated-note") {
				t.Errorf("after %v, the notes are:\n%s", outage, history)
			}
			n.checkLoss(history, acks, failedAt)
			must(t, successor.writeNote("at the successor"))
			history += "guest: at the successor\n"

			end()
			a.awaitState(holder, "ready")
			n.awaitContainers(1)
			a.moveTo(holder, successor)
			for _, h := range a.houses {
				if got := h.readNotes(); got != history {
					t.Errorf("%s serves:\n%s\nwant:\n%s", h.name, got, history)
				}
			}
			n.awaitContainers(1)
		}
	})
}

// moveTo moves the program from its holder to a certain house. The keepers of the other houses
// withdraw their consent meanwhile, because a manager cannot choose the box.
func (a *app) moveTo(to, holder *house) {
	bystanders := slices.DeleteFunc(a.housesExcept(to), func(h *house) bool { return h == holder })
	for _, h := range bystanders {
		h.phone.Get("/hosting").Submit("@hosting.withdraw")
		a.awaitState(h, "declined")
	}
	a.awaitState(to, "ready")
	if got := a.move(holder); got != to {
		a.t.Fatalf("the program has moved to %s", got.name)
	}
	for _, h := range bystanders {
		h.phone.Get("/hosting/"+a.name).Submit("@hosting.allow", "password", password).WantStatus(200)
		a.awaitState(h, "ready")
	}
}
