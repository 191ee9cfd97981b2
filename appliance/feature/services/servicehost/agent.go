package servicehost

import (
	"context"
	"net/http"

	"redhen/appliance/feature/services/lease"
	"redhen/provision/ident"
)

// newAgent returns an agent for the lease of a service. While it is in use, localRunners must list
// it, or it would miss the holder's heartbeats.
func (h *Host) newAgent(id ident.ShardID, runnerID string, owner ident.AccountID) *lease.Agent {
	return &lease.Agent{
		Bucket: h.cfg.Bucket(id), Box: h.box, RunnerID: runnerID, Owner: owner, Heartbeats: heartbeats{h, id},
		Runners: func(ctx context.Context) []lease.RunnerStatus { return h.Runners(ctx, id) },
	}
}

// heartbeats implements [lease.Heartbeats] with the controlEndpoint.
type heartbeats struct {
	host    *Host
	service ident.ShardID
}

func (b heartbeats) IsEnabled() bool { return b.host.cfg.UsesHeartbeats() }

func (b heartbeats) Send(ctx context.Context, to ident.BoxID) bool {
	runners, err := b.host.control(ctx, to, http.MethodPut, b.service)
	return err == nil && len(runners) > 0
}
