package raftnode

// StopOfferingBacklogService makes the box answer like a release of format level 3.
func (n *Node) StopOfferingBacklogService() { n.core.cfg.Net.Handle(serviceBacklog, nil) }

// BacklogLength returns the number of acknowledged writes that are not committed.
func (s *Space) BacklogLength() int { return s.outbox.Backlog().WriteCount }
