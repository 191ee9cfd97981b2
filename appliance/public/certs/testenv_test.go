package certs

import (
	"bytes"
	"context"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"

	"redhen/appliance/account/vault"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// memNode applies commands to an in-memory circle state, without Raft.
type memNode struct {
	box ident.BoxID

	mu      sync.Mutex
	machine circlestate.StateMachine
	state   *kv.Layer
	index   uint64
}

func (n *memNode) ViewCircleState(fn func(circlestate.View) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return fn(n.machine.View(n.state))
}

func (n *memNode) CircleChanged() <-chan struct{} { return nil }

func (n *memNode) ProposeCommand(_ context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.index++
	c.ID, c.ProposerBox, c.Time = [16]byte{byte(n.index >> 8), byte(n.index)}, n.box, time.Now().UnixMilli()
	if _, err := circlestate.EncodeCommand(c); err != nil {
		return circlestate.Outcome{}, err
	}
	return n.machine.Apply(n.state, n.index, c)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newVault returns the vault of a circle with one box. Unlike memVault, it supports leases.
func newVault(t *testing.T) *vault.Vault {
	t.Helper()
	key, err := ident.KeyFromSeed(bytes.Repeat([]byte{1}, 32))
	check(t, err)
	keeper, err := ident.KeyFromSeed(bytes.Repeat([]byte{2}, 32))
	check(t, err)
	node := &memNode{box: key.BoxID(), state: kv.NewLayer(kv.EmptyReader{})}
	acc := circlestate.Account{ID: "0000000000000001", LoginName: "anna", KeeperKey: keeper.Public(), PersonalSpace: 7}
	_, err = node.ProposeCommand(t.Context(), circlestate.Command{CreateCircle: &circlestate.CreateCircle{
		RosterChange: roster.NewCreateCircleChange(roster.CreateCircleBody{
			CircleName: "Hens", Box: key.BoxID(), BoxName: "mill", HouseID: "0000000000000001", HouseName: "Mill Lane",
			KeeperID: acc.ID, KeeperKey: acc.KeeperKey, Time: 1,
		}, key),
		Account: acc, Space: &circlestate.Space{ID: 7, Name: "anna", OwnerID: acc.ID},
	}})
	check(t, err)
	v, err := vault.New(vault.Config{BoxKey: key, RaftNode: node})
	check(t, err)
	return v
}

// startPebble starts an ACME server that accepts every challenge, and returns an order template for
// it. The function inspect sees the path and the body of each request before the server does.
func startPebble(t *testing.T, inspect func(path string, body []byte)) Order {
	t.Setenv("PEBBLE_VA_ALWAYS_VALID", "1")
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	t.Setenv("PEBBLE_AUTHZREUSE", "0")
	logger, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	authority := ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: 90 * 24 * 3600}})
	frontend := wfe.New(logger, store, va.New(logger, 0, 0, false, "", store), authority, []string{"ca.test"}, false, false, 0, 0)
	handler := frontend.Handler()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // Pebble rejects a truncated body
		r.Body = io.NopCloser(bytes.NewReader(body))
		inspect(r.URL.Path, body)
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return Order{DirectoryURL: server.URL + wfe.DirectoryPath, RootCAs: string(roots)}
}
