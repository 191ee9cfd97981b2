package draft

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// Properties of a published folder, in JSON. They travel with it, so they change in the same step as the pages.
const (
	stampProp  = "redhen:published"
	originProp = "redhen:origin"
)

// stamp says how a folder came to be published.
type stamp struct {
	By ident.AccountID `json:"by"`
	At int64           `json:"at"` // Unix milliseconds
	// Before is the node of the folder that it replaced, in hex.
	Before   string `json:"before,omitempty"`
	WasEmpty bool   `json:"wasEmpty,omitempty"`
	// Undo says that it came back, and Of what the mark of the site was then.
	Undo bool   `json:"undo,omitempty"`
	Of   string `json:"of,omitempty"`
}

func stampOf(top space.Info) (s stamp) {
	if json.Unmarshal(top.Props[stampProp], &s) != nil {
		return stamp{}
	}
	return s
}

func (s stamp) time() time.Time {
	if s.At == 0 {
		return time.Time{}
	}
	return time.UnixMilli(s.At)
}

func markOf(top space.Info) string {
	return top.Node.String() + "-" + strconv.FormatInt(stampOf(top).At, 36)
}

// announce notes on a folder that it is about to replace what is published, and on that, that it is replaced.
func (d Draft) announce(ctx context.Context, p string, public tree, undo bool) error {
	s := stamp{By: d.fs.Account(), At: time.Now().UnixMilli(), WasEmpty: len(public.files) == 0, Undo: undo}
	if last := stampOf(public.top).At; s.At <= last && last-s.At < 1000 { // so that no mark comes twice
		s.At = last + 1
	}
	if undo {
		s.Of = markOf(public.top)
	}
	var both errgroup.Group
	if public.there() {
		s.Before = public.top.Node.String()
		both.Go(func() error {
			return ignore(d.setProps(ctx, public.path, map[string][]byte{site.ReplacedProp: {'1'}}), space.ErrNotFound)
		})
	}
	both.Go(func() error {
		return d.setProps(ctx, p, map[string][]byte{stampProp: inJSON(s), site.ReplacedProp: nil})
	})
	return both.Wait()
}

func (d Draft) setProps(ctx context.Context, p string, props map[string][]byte) error {
	_, err := d.fs.SetProps(ctx, p, props, space.WriteOptions{})
	return err
}

func inJSON(v any) []byte {
	b, _ := json.Marshal(v) // our values have only texts and numbers
	return b
}

func nodeOf(text string) (n catalog.NodeID, ok bool) {
	b, err := hex.DecodeString(text)
	copy(n[:], b)
	return n, err == nil && len(b) == len(n) && n != catalog.Root
}

// kept reports whether a folder that was published can come back whole.
func (d Draft) kept(ctx context.Context, before string) (bool, error) {
	node, ok := nodeOf(before)
	if !ok {
		return false, nil
	}
	if at, err := d.fs.Locate(ctx, node[:]); err == nil { // an Undo broke off
		return at.Path != site.Public, nil
	}
	gone, err := d.gone(ctx, node)
	if errors.Is(err, space.ErrNotFound) {
		return false, nil
	}
	return err == nil && gone.Lacks == 0, err
}

// gone finds something among the removed.
func (d Draft) gone(ctx context.Context, node catalog.NodeID) (space.Gone, error) {
	for cursor := ""; ; {
		rows, next, err := d.fs.Removed(ctx, cursor, 500)
		if err != nil {
			return space.Gone{}, err
		}
		for _, row := range rows {
			if row.Node == node {
				return row, nil
			}
		}
		if cursor = next; cursor == "" {
			return space.Gone{}, space.ErrNotFound
		}
	}
}
