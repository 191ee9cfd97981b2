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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// These limits bound how many HTML pages, and how many bytes of them, IsApp scans.
const maxScannedPages, maxScannedBytes = 200, 8 << 20

var scriptTagPattern = regexp.MustCompile(`(?i)<script\s[^>]*\bsrc\s*=\s*["']?[^\s"'>]*\bwebxdc\.js\b`)

// IsApp reports whether the folder root of a site is a webxdc app. An app has webxdc's
// manifest.toml or an HTML page that loads webxdc.js.
func IsApp(ctx context.Context, files *space.FS, root string) (bool, error) {
	if _, err := files.Stat(ctx, root+"/manifest.toml"); !errors.Is(err, space.ErrNotFound) {
		return err == nil, err
	}
	pages, bytesLeft := 0, int64(maxScannedBytes)
	for dirs := []string{root}; len(dirs) > 0 && pages < maxScannedPages && bytesLeft > 0; dirs = dirs[1:] {
		all, err := files.List(ctx, dirs[0])
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return false, err
		}
		for _, info := range all {
			if info.IsDir {
				dirs = append(dirs, info.Path)
			} else if strings.HasPrefix(strings.ToLower(path.Ext(info.Name)), ".htm") && pages < maxScannedPages {
				if found, err := pageLoadsWebxdcScript(ctx, files, info.Path, bytesLeft); found || err != nil {
					return found, err
				}
				pages, bytesLeft = pages+1, bytesLeft-info.Size
			}
		}
	}
	return false, nil
}

// pageLoadsWebxdcScript reports whether the first limit bytes of the page at p have a script tag for
// webxdc.js.
func pageLoadsWebxdcScript(ctx context.Context, files *space.FS, p string, limit int64) (bool, error) {
	f, err := files.Open(ctx, p)
	if err != nil {
		return false, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit))
	return scriptTagPattern.Match(b), err
}

// appCheckCache caches the result of IsApp for a site's public folder and for its draft. A result
// is valid until the digest of the folder changes.
type appCheckCache struct {
	mu       sync.Mutex
	byFolder map[string]appCheckResult
}

// appCheckResult is the result of IsApp for a folder with the given digest.
type appCheckResult struct {
	digest catalog.Digest
	isApp  bool
}

// isApp returns the cached result of IsApp for the folder root, and recomputes it if the folder has
// changed.
func (a *appCheckCache) isApp(ctx context.Context, files *space.FS, root string) (bool, error) {
	info, err := files.Stat(ctx, root)
	if errors.Is(err, space.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	a.mu.Lock()
	previous := a.byFolder[root]
	a.mu.Unlock()
	if sameDigest(previous.digest, info.DirDigest) {
		return previous.isApp, nil
	}
	read := files.BeginRead(info)
	found, err := IsApp(ctx, files, root)
	if err != nil {
		return false, err
	}
	digest := read.ConfirmedDigest(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byFolder == nil {
		a.byFolder = map[string]appCheckResult{}
	}
	a.byFolder[root] = appCheckResult{digest, found}
	return found, nil
}

// requireApp returns an error response if the visited site is not a webxdc app. Visitors of such a
// site can neither store webxdc updates nor read the data that an earlier app on the site left
// behind.
func (s *Server) requireApp(ctx context.Context, v site.Visit) *errorResponse {
	switch found, err := s.indexFor(v.Site.ID).appCheckCache.isApp(ctx, s.cfg.SiteOpener.ReadOnlyView(v.Site), v.RootDir()); {
	case err != nil:
		return storageErrorResponse(v, err)
	case !found:
		return &errorResponse{status: http.StatusNotFound, Message: v.Translator.Translate("shared.none")}
	}
	return nil
}
