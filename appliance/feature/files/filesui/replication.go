package filesui

import (
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/web/diagram"
	"redhen/appliance/health/status"
)

// replicationBody is the template data of the section that says which houses store a file.
type replicationBody struct {
	LiveUpdateURL     string // URL for live updates of this section
	StatusKnown       bool
	SummaryText       string
	Diagram           template.HTML
	HouseCopies       []houseCopyRow
	IsReplicating     bool // the space is being copied to more houses
	IsSafe            bool // SummaryText only confirms that several houses have every change
	AllCopiesEvicting bool // no house is going to keep a replica of the space

	// lostNodes holds the files of all spaces whose content is lost, because a search spans spaces.
	lostNodes map[[16]byte]bool
}

type houseCopyRow struct {
	HouseName, StatusText string
	HasCopy               bool
}

// buildReplicationBody says which houses have a complete copy of the requested space. Each file of
// the space is then in those houses too.
func (p pathRequest) buildReplicationBody() (b replicationBody) {
	b.LiveUpdateURL = p.urlFor("/live/where", p.path)
	r, err := p.briefReport()
	if err != nil {
		if p.R.Context().Err() == nil {
			p.Logger.Warn("cannot build status report", "err", err)
		}
		b.SummaryText = p.Translate("kept.unknown")
		return b
	}
	b.lostNodes = r.LostNodes()
	switch broken := r.LostFilePaths(p.storageSpaceName()); {
	case r.HasDeparted():
		b.SummaryText = p.Translate("left-circle.where")
		return b
	case len(broken) > 0 && p.isLost(r):
		b.SummaryText = p.Translate("where.lost")
		return b
	case len(broken) > 0 && len(r.Houses) == 1: // with one house, there is no other copy from which to restore lost files
		b.SummaryText = p.Translate("where.others-lost")
		return b
	}
	s, ok := r.SpaceByName(p.storageSpaceName())
	if b.SummaryText = p.describeReplication(s); !ok {
		b.SummaryText = p.Translate("kept.unknown")
		return b
	} else if !s.ReplicationKnown { // no reachable box knows the state of the replicas, so show the general status summary
		summary := r.SpaceSummary(p.Translator, p.storageSpaceName(), false)
		// mutant: show a member the owner's status, which names private files
		if p.spaceName == p.UserSession.LoginName {
			summary = r.SummaryFor(p.Translator, p.storageSpaceName(), false)
		}
		b.SummaryText = strings.TrimSpace(summary.Text + " " + summary.Note)
		return b
	}
	b.StatusKnown, b.IsReplicating, b.AllCopiesEvicting = true, !s.IsComplete(), s.AllEvicted
	b.IsSafe = len(s.HousesWithCompleteCopy) > 1 && b.SummaryText == p.listCompleteCopies(s)
	if s.LostFileCount > 0 && p.spaceName == s.Name { // the members of a share do not learn of files outside it
		b.IsSafe = false
		b.SummaryText += " " + p.Translate("kept.except-lost")
	}
	if s.UnreplicatedWrites > 0 { // the file may be one of them, which only the house that accepted it has
		for _, house := range s.HousesWithCompleteCopy {
			s.LaggingReplicas = append(slices.Clip(s.LaggingReplicas), status.LaggingReplica{HouseName: house})
		}
		s.HousesWithCompleteCopy = slices.DeleteFunc(slices.Clone(s.HousesWithCompleteCopy), func(house string) bool { return house != r.House })
	}
	b.Diagram = diagram.RenderSpace(r, s, p.Translator)
	for _, h := range r.Houses {
		if row, ok := p.newHouseCopyRow(s, h); ok {
			b.HouseCopies = append(b.HouseCopies, row)
		}
	}
	return b
}

// briefReport returns a status report that covers the user's own space and the requested one.
func (p pathRequest) briefReport() (status.Report, error) {
	return p.cfg.Status.BriefReport(p.R.Context(), p.UserSession.LoginName, p.storageSpaceName())
}

// isLost reports whether the content of the requested file is lost.
func (p pathRequest) isLost(r status.Report) bool {
	info, err := p.fs.Stat(p.R.Context(), p.path)
	return err == nil && !info.IsDir && r.IsFileLost(p.storageSpaceName(), info.NodeID)
}

// newHouseCopyRow returns the row that says whether house h has a copy of s. It returns false for a
// house that is not meant to have one.
func (p pathRequest) newHouseCopyRow(s status.Space, h status.House) (houseCopyRow, bool) {
	if slices.Contains(s.HousesWithCompleteCopy, h.Name) {
		return houseCopyRow{h.Name, p.Translate("where.has"), true}, true
	}
	i := slices.IndexFunc(s.LaggingReplicas, func(l status.LaggingReplica) bool { return l.HouseName == h.Name })
	switch {
	case i < 0:
		return houseCopyRow{}, false
	case !slices.ContainsFunc(s.LaggingReplicas[i:], func(l status.LaggingReplica) bool { return l.HouseName == h.Name && !l.Offline }):
		return houseCopyRow{h.Name, p.Translate("where.away"), false}, true
	case s.AwaitsBackup:
		return houseCopyRow{h.Name, p.Translate("restore.where"), false}, true
	}
	return houseCopyRow{h.Name, p.Translate("where.growing"), false}, true
}

func (r *pageRequest) handleLiveFileReplication() error {
	return r.serveLiveReplication("file", "where")
}
func (r *pageRequest) handleLiveSpaceReplication() error {
	return r.serveLiveReplication("files", "kept")
}

// serveLiveReplication serves live updates of the page section that says which houses store a file
// or space. That section is the fragment called part in the template called name.
func (r *pageRequest) serveLiveReplication(name, part string) error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	return r.ServeLiveFragment(name, part, func() (any, <-chan struct{}, error) {
		return p.buildReplicationBody(), nil, nil
	})
}
