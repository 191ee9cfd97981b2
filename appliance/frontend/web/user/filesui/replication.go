package filesui

import (
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/web/diagram"
	"redhen/appliance/health/status"
)

// replicationBody says in which houses a file is.
type replicationBody struct {
	LiveURL           string // the address that keeps this up to date
	StatusKnown       bool
	SummaryText       string
	Diagram           template.HTML
	Houses            []houseCopyRow
	Replicating       bool // it is on its way to more houses
	AllCopiesEvicting bool // all its copies are to go
}

type houseCopyRow struct {
	House, StatusText string
	HasCopy           bool
}

// buildReplicationBody says in which houses the space of a place is complete: each of its files is
// there, too.
func (p pathRequest) buildReplicationBody() (b replicationBody) {
	b.LiveURL = p.urlFor("/live/where", p.path)
	r, err := p.cfg.Status.Report(p.R.Context())
	if err != nil {
		p.Logger.Warn("report", "err", err)
		b.SummaryText = p.Translate("kept.unknown")
		return b
	}
	switch broken := r.LostFilePaths(p.spaceName); {
	case r.HasDeparted():
		b.SummaryText = p.Translate("out.where")
		return b
	case slices.Contains(broken, strings.TrimPrefix(p.path, "/")):
		b.SummaryText = p.Translate("where.lost")
		return b
	case len(broken) > 0 && len(r.Houses) == 1: // nothing is on its way
		b.SummaryText = p.Translate("where.others-lost")
		return b
	}
	s, ok := r.SpaceByName(p.spaceName)
	if b.SummaryText = p.describeReplication(s); !ok {
		b.SummaryText = p.Translate("kept.unknown")
		return b
	} else if !s.Known { // without a leader, the status line knows most
		summary := r.SummaryFor(p.Translator, p.spaceName, false)
		b.SummaryText = strings.TrimSpace(summary.Text + " " + summary.Note)
		return b
	}
	b.StatusKnown, b.Replicating, b.AllCopiesEvicting = true, !s.IsComplete(), s.AllEvicted
	b.Diagram = diagram.RenderSpace(r, s, p.Translator)
	for _, h := range r.Houses {
		if row, ok := p.newHouseCopyRow(s, h); ok {
			b.Houses = append(b.Houses, row)
		}
	}
	return b
}

// houseCopyRow says whether a house has a space; false for one that is not to have it.
func (p pathRequest) newHouseCopyRow(s status.Space, h status.House) (houseCopyRow, bool) {
	if slices.Contains(s.Houses, h.Name) {
		return houseCopyRow{h.Name, p.Translate("where.has"), true}, true
	}
	i := slices.IndexFunc(s.Lagging, func(l status.LaggingReplica) bool { return l.House == h.Name })
	switch {
	case i < 0:
		return houseCopyRow{}, false
	case s.Lagging[i].Offline:
		return houseCopyRow{h.Name, p.Translate("where.away"), false}, true
	}
	return houseCopyRow{h.Name, p.Translate("where.growing"), false}, true
}

func (q *pageRequest) handleLiveFileReplication() error {
	return q.serveLiveReplication("file", "where")
}
func (q *pageRequest) handleLiveSpaceReplication() error {
	return q.serveLiveReplication("files", "kept")
}

// serveLiveReplication keeps the part of a page up to date that says where things are.
func (q *pageRequest) serveLiveReplication(name, part string) error {
	p, err := q.resolvePath()
	if err != nil {
		return err
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		html, err := q.RenderFragment(name, part, p.buildReplicationBody())
		return html, nil, err
	})
}
