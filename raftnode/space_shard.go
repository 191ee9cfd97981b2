package raftnode

import "redhen/provision/ident"

// Shard returns the ID of the space, which is the same on every box.
func (s *Space) Shard() ident.ShardID { return s.id }
