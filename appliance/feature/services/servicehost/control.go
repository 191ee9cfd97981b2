package servicehost

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/public/peerhttp"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

const (
	// controlEndpoint lists the runners of a service at another box for GET /ID. For POST /ID, it
	// also asks the running one to hand over. PUT /ID is a heartbeat of the lease.
	controlEndpoint      = "service-control"
	controlTimeout       = 3 * time.Second
	maxControlReplyBytes = 128 << 10

	moveTimeout      = lease.StopTimeout + lease.TakeoverDelay + 2*lease.RenewInterval
	movePollInterval = 500 * time.Millisecond
)

// The errors of [Host.Move].
var (
	ErrNotRunning = errors.New("no reachable runner is running the service")
	ErrNoStandby  = errors.New("no other runner is standing by")
	ErrNotMoved   = errors.New("no other runner has taken over")
)

// Runners returns the runners of a service at this box and at all boxes that answer in time.
func (h *Host) Runners(ctx context.Context, id ident.ShardID) []lease.RunnerStatus {
	all := slices.Concat(peerhttp.AskAll(h.cfg.Network, h.box, func(box ident.BoxID) ([]lease.RunnerStatus, error) {
		return h.control(ctx, box, http.MethodGet, id)
	})...)
	slices.SortFunc(all, func(a, b lease.RunnerStatus) int { return cmp.Compare(a.RunnerID, b.RunnerID) })
	return all
}

// Move asks the runner that holds the lease to stop, and waits until another one has it.
func (h *Host) Move(ctx context.Context, id ident.ShardID) error {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	runners := h.Runners(ctx, id)
	old, ok := findRunner(runners, lease.StateRunning, "")
	if !ok {
		return ErrNotRunning
	}
	if _, ok := findRunner(runners, lease.StateStandby, old.RunnerID); !ok {
		return ErrNoStandby
	}
	if _, err := h.control(ctx, old.Box, http.MethodPost, id); err != nil {
		return errors.Join(ErrNotMoved, err)
	}
	for sleep.For(ctx, movePollInterval) == nil {
		if _, ok := findRunner(h.Runners(ctx, id), lease.StateRunning, old.RunnerID); ok {
			return nil
		}
	}
	return ErrNotMoved
}

func findRunner(runners []lease.RunnerStatus, state lease.State, exceptID string) (lease.RunnerStatus, bool) {
	for _, r := range runners {
		if r.State == state && r.RunnerID != exceptID {
			return r, true
		}
	}
	return lease.RunnerStatus{}, false
}

// control sends a request to the controlEndpoint of a box, which may be this one.
func (h *Host) control(ctx context.Context, box ident.BoxID, method string, id ident.ShardID) ([]lease.RunnerStatus, error) {
	if box == h.box {
		return h.controlLocal(method, id), nil
	}
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://box/"+id.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := peerhttp.Transport(h.cfg.Network, box, controlEndpoint).RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var list []lease.RunnerStatus
	err = json.NewDecoder(io.LimitReader(resp.Body, maxControlReplyBytes)).Decode(&list)
	return list, err
}

func (h *Host) serveControl(w http.ResponseWriter, r *http.Request) {
	id, err := ident.ParseShardID(strings.TrimPrefix(r.URL.Path, "/"))
	if err != nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(h.controlLocal(r.Method, id)) // fails only if the other box has disconnected
}

func (h *Host) controlLocal(method string, id ident.ShardID) (list []lease.RunnerStatus) {
	for _, runner := range h.localRunners(id) {
		switch method {
		case http.MethodPost:
			runner.agent.RequestHandOver()
		case http.MethodPut:
			runner.agent.ReceiveHeartbeat()
		}
		status := runner.agent.Status()
		status.IsUnsaved = runner.isUnsaved != nil && runner.isUnsaved()
		list = append(list, status)
	}
	// A box that cannot host a service has no runner to report its unsaved changes. A failed runner
	// counts neither as a standby nor as the holder of the lease.
	if method == http.MethodGet && h.cfg.HasBlockedChanges(id) {
		list = append(list, lease.RunnerStatus{RunnerID: h.hostedRunnerID(), Box: h.box, State: lease.StateFailed, IsUnsaved: true})
	}
	return list
}
