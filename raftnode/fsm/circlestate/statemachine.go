// Package circlestate is the state machine of the circle shard: the roster, the
// accounts, the spaces and where their replicas are, who shares them, what keepers
// decided about their boxes, invites, petitions and the diary. Apply is pure: no
// clock, no randomness, nothing but the command and the stored state.
package circlestate

import (
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/storage/kv"
)

// ErrUnknownCommand says that a command is of no kind this program knows, so that the
// shard must stop rather than skip it.
var ErrUnknownCommand = errors.New("directory: command of an unknown kind")

// ErrCorruptRecord says that a stored record cannot be read.
var ErrCorruptRecord = errors.New("directory: damaged record")

// ErrMalformedCommand says that a command is not encoded, since a value in it is out of bounds.
var ErrMalformedCommand = errors.New("directory: no possible command")

// StateMachine applies commands and gives views. It remembers rosters that it has
// verified, so that a chain is verified once and not at every look; it holds
// nothing else. The zero value is ready; it is safe for concurrent use.
type StateMachine struct{ rosters rosterCache }

// View returns what can be asked of the state in r. It is for one goroutine and
// holds as long as r does.
func (m *StateMachine) View(r kv.Reader) View {
	return View{r: r, rosters: &m.rosters, firstErr: new(error)}
}

// Apply executes one command that stands at index in the log. A refused command
// changes nothing but the memory of its ID: Outcome says why. A command whose ID
// was seen among the last MaxRememberedCommands gets the outcome it had then. An error means
// a damaged state or a command from a newer program; the shard must stop.
func (m *StateMachine) Apply(tx kv.Writer, index uint64, c Command) (Outcome, error) {
	act, err := c.payload()
	if err != nil {
		return Outcome{}, err
	}
	t := &txn{View: m.View(tx), cmd: c, index: index}
	if out, ok := t.previousOutcome(c.ID); ok {
		return out, t.Err()
	}
	t.meta = t.readMeta()
	t.roster = t.Roster()
	out := Outcome{Code: t.execute(act), Index: index, Replica: t.assignedReplica, MissingSignatures: t.missingSignatures}
	if out.Code != Done && out.Code != PetitionPending {
		t.writes, t.meta = nil, t.readMeta()
		out.Replica = 0
	}
	t.storeOutcome(out)
	if err := t.Err(); err != nil {
		return Outcome{}, fmt.Errorf("apply at index %d: %w", index, err)
	}
	t.commit(tx)
	return out, nil
}

// txn is one command on its way. Its writes wait until the command is known to
// succeed; reads see the state before it.
type txn struct {
	View
	cmd    Command
	index  uint64
	meta   stateMeta
	roster *roster.State
	writes []pendingWrite

	assignedReplica   ident.ReplicaID
	missingSignatures int
}

type pendingWrite struct{ key, value []byte } // value nil = delete

func (t *txn) execute(act commandPayload) ResultCode {
	if t.cmd.check() != nil {
		return Invalid
	}
	if _, founding := act.(*CreateCircle); !founding && !t.isActiveBox(t.cmd.Proposer) {
		return InactiveBox
	}
	if t.cmd.RequiredLevel() > t.Level() {
		return levelTooLowCode(act)
	}
	// mutant: records change while they are handed over
	if t.isFrozenFor(act) {
		return FrozenForMerge
	}
	return act.apply(t)
}

func (t *txn) isActiveBox(b ident.BoxID) bool { return t.roster != nil && t.roster.IsActive(b) }

func (t *txn) put(key []byte, record any) {
	t.writes = append(t.writes, pendingWrite{key, encode(record)})
}

func (t *txn) putRaw(key, value []byte) { t.writes = append(t.writes, pendingWrite{key, value}) }

func (t *txn) delete(key []byte) { t.writes = append(t.writes, pendingWrite{key, nil}) }

func (t *txn) commit(tx kv.Writer) {
	t.put(metaKey(), t.meta)
	for _, w := range t.writes {
		if w.value == nil {
			tx.Delete(w.key)
		} else {
			tx.Put(w.key, w.value)
		}
	}
}

// previousOutcome returns the outcome of a command that was applied before.
func (t *txn) previousOutcome(id [16]byte) (Outcome, bool) {
	var r outcomeRow
	ok := t.get(outcomeKey(id), &r)
	return r.Outcome, ok
}

// storeOutcome keeps the outcome and forgets the one MaxRememberedCommands before it.
func (t *txn) storeOutcome(out Outcome) {
	n := t.meta.NextCommand
	t.meta.NextCommand++
	t.put(outcomeKey(t.cmd.ID), outcomeRow{Outcome: out})
	t.putRaw(commandOrderKey(n), t.cmd.ID[:])
	if n < MaxRememberedCommands {
		return
	}
	old := commandOrderKey(n - MaxRememberedCommands)
	if id := t.r.Get(old); len(id) == 16 {
		t.delete(outcomeKey([16]byte(id)))
	}
	t.delete(old)
}

// logEvent writes one row into the diary and drops the one MaxEvents before it.
func (t *txn) logEvent(e Event) {
	n := t.meta.NextEvent
	t.meta.NextEvent++
	e.Time, e.Proposer = t.cmd.Time, t.cmd.Proposer
	t.put(eventKey(n), e)
	if n >= MaxEvents {
		t.delete(eventKey(n - MaxEvents))
	}
}
