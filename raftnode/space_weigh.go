package raftnode

import (
	"context"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/storage/manifest"
)

// serviceWeigh is the service, of level 2, by which a box without a replica has another Weigh.
const serviceWeigh = "redhen/weigh/1"

// maxWeighed is how many nodes one weighCall names.
const maxWeighed = 4096

type weighCall struct {
	Shard ident.ShardID    `cbor:"1,keyasint"`
	Nodes []catalog.NodeID `cbor:"2,keyasint"`
}

// weight is one row of the answer: a content, or bytes that would be free.
type weight struct {
	Content *manifest.Print `cbor:"1,keyasint,omitempty"`
	Frees   int64           `cbor:"2,keyasint,omitempty"`
}

// Weigh returns the contents that end with files or folders, and how many of their bytes nothing else in
// this space has. Other spaces are not looked at: nobody is to learn what other people keep.
func (s *Space) Weigh(ctx context.Context, nodes []catalog.NodeID) (contents []manifest.Print, frees int64, err error) {
	var list []weight
	if rep := s.here(); rep != nil {
		list, err = rep.weigh(ctx, nodes)
	} else {
		list, err = s.weighElsewhere(ctx, nodes)
	}
	for _, w := range list {
		if frees += w.Frees; w.Content != nil {
			contents = append(contents, *w.Content)
		}
	}
	return contents, frees, err
}

func (r *replica) weigh(ctx context.Context, nodes []catalog.NodeID) (list []weight, err error) {
	var scale gc.Scale
	for _, node := range nodes {
		thing, err := r.thing(ctx, node, func(c manifest.Content) { list = append(list, weight{Content: new(c.Print())}) })
		if err != nil {
			return nil, err
		}
		scale.Add(thing)
	}
	if err := r.neededByCatalog(ctx, scale.Needed); err != nil {
		return nil, err
	}
	_, frees := scale.Choose(0, r.cfg.Chunks.SizeOf)
	return append(list, weight{Frees: frees}), nil
}

func (s *Space) weighElsewhere(ctx context.Context, nodes []catalog.NodeID) (all []weight, err error) {
	ctx, end := context.WithTimeout(ctx, roomFor)
	defer end()
	for part := range slices.Chunk(nodes, maxWeighed) {
		var list []weight
		err = ErrNoSpace
		for _, box := range s.peers.Nearest(s.circle.holders(s.id)) {
			if list, err = askList[weight](ctx, s.circle, box, serviceWeigh, weighCall{s.id, part}); err == nil {
				break
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrApart, err)
		}
		all = append(all, list...)
	}
	return all, nil
}

func (ss *spaces) serveWeigh(ctx context.Context, _ ident.BoxID, call weighCall) ([]weight, error) {
	rep := ss.replicas.get(call.Shard)
	if rep == nil || call.Shard == ident.CircleShard || ss.Space(call.Shard).here() != rep {
		return nil, errNoReplica
	}
	return rep.weigh(ctx, call.Nodes)
}
