package servicehost

import (
	"context"
	"net"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/tunnel"
)

// Attach registers this box as a runner of a hosted service. Such a runner needs no token, so it
// depends on no account.
func (h *Host) Attach(p hosting.Attachment) hosting.Runner {
	id := p.Service().ID
	runner := &connectedRunner{
		service: id, agent: h.newAgent(id, h.hostedRunnerID(), objects.Author), program: programTransport(p.Dial), isUnsaved: p.IsUnsaved,
	}
	return hostedRunner{h, runner, p, h.register(runner)}
}

// hostedRunnerID returns the ID that this box has as a runner of hosted services.
func (h *Host) hostedRunnerID() string { return "box-" + string(h.box) }

// hostedRunner implements [hosting.Runner].
type hostedRunner struct {
	host       *Host
	runner     *connectedRunner
	attachment hosting.Attachment
	unregister func()
}

func (r hostedRunner) Call(ctx context.Context, req lease.Request) (tunnel.Reply, error) {
	if r.attachment.RunsNoProgram { // so it needs no key, and cannot be moved
		reply, err := r.runner.agent.Handle(ctx, req)
		return tunnel.Reply{Lease: lease.Reply{IsHeld: reply.IsHeld}}, err
	}
	s := r.attachment.Service()
	return r.host.handleLeaseRequest(ctx, r.runner, s.Site, s.EditorIDs[0], req)
}

func (r hostedRunner) ETag(runID string) string { return r.runner.agent.ETag(runID) }

func (r hostedRunner) ServeS3(ctx context.Context, l net.Listener) error {
	return r.host.cfg.Serve(ctx, l, r.host.s3Handler(r.runner))
}

func (r hostedRunner) Close() { r.unregister() }
