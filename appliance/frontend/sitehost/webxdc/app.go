package webxdc

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"regexp"
	"strings"
	"sync"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// How much of a site is looked at to tell whether it is an app.
const maxPages, maxPageBytes = 200, 8 << 20

var asksForScript = regexp.MustCompile(`(?i)<script\s[^>]*\bsrc\s*=\s*["']?[^\s"'>]*\bwebxdc\.js\b`)

// IsApp reports whether a folder of a site is an app: it has webxdc's manifest.toml, or a page that loads webxdc.js.
func IsApp(ctx context.Context, files *space.FS, top string) (bool, error) {
	if _, err := files.Stat(ctx, top+"/manifest.toml"); !errors.Is(err, space.ErrNotFound) {
		return err == nil, err
	}
	pages, left := 0, int64(maxPageBytes)
	for dirs := []string{top}; len(dirs) > 0 && pages < maxPages && left > 0; dirs = dirs[1:] {
		all, err := files.List(ctx, dirs[0])
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return false, err
		}
		for _, info := range all {
			if info.Dir {
				dirs = append(dirs, info.Path)
			} else if strings.HasPrefix(strings.ToLower(path.Ext(info.Name)), ".htm") && pages < maxPages {
				if is, err := loadsScript(ctx, files, info.Path, left); is || err != nil {
					return is, err
				}
				pages, left = pages+1, left-info.Size
			}
		}
	}
	return false, nil
}

func loadsScript(ctx context.Context, files *space.FS, p string, limit int64) (bool, error) {
	f, err := files.Open(ctx, p)
	if err != nil {
		return false, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit))
	return asksForScript.Match(b), err
}

// apps remembers IsApp for what is public, and for the draft.
type apps struct {
	mu    sync.Mutex
	known map[string]verdict
}

type verdict struct {
	digest catalog.Digest
	is     bool
}

func (a *apps) is(ctx context.Context, files *space.FS, top string) (bool, error) {
	info, err := files.Stat(ctx, top)
	if errors.Is(err, space.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	a.mu.Lock()
	known := a.known[top]
	a.mu.Unlock()
	if same(known.digest, info.Digest) {
		return known.is, nil
	}
	is, err := IsApp(ctx, files, top)
	if err != nil {
		return false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.known == nil {
		a.known = map[string]verdict{}
	}
	a.known[top] = verdict{info.Digest, is}
	return is, nil
}

// onlyApps refuses at a site that is no app: nobody stores anything there, or reads what an app left.
func (s *Server) onlyApps(ctx context.Context, v site.Visit) *refusal {
	switch is, err := s.listOf(v.Site.ID).apps.is(ctx, s.cfg.Sites.Shown(v.Site), v.Top()); {
	case err != nil:
		return troubled(v, err)
	case !is:
		return &refusal{status: http.StatusNotFound, Why: v.Words.Say("shared.none")}
	}
	return nil
}
