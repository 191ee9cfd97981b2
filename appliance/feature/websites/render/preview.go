package render

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/markdown"
	"redhen/raftnode/fsm/circlestate"
)

// Preview returns the page that visitors would get if the Markdown file at v.Path contained source.
// The file need not exist. The page has no scripts, and the source's HTML is sanitized. Its links
// target a new window, so they do nothing in a sandboxed frame.
func (p *Renderer) Preview(ctx context.Context, v site.Visit, source string) (page []byte, err error) {
	for range maxStrictReadAttempts {
		if page, err = p.renderPreview(ctx, v, source); !errors.Is(err, errSiteChanged) {
			break
		}
	}
	return page, err
}

func (p *Renderer) renderPreview(ctx context.Context, v site.Visit, source string) ([]byte, error) {
	e, err := p.openView(ctx, p.files.ReadOnlyView(v.Site), v)
	if err != nil {
		return nil, err
	}
	n := dirEntry{path: v.Path}
	urlPath := strings.TrimSuffix(n.path, path.Ext(n.path))[1:]
	if strings.EqualFold(n.stem(), "index") {
		urlPath = strings.TrimSuffix(urlPath, n.stem())
	}
	s, err := e.pageDataFor(ctx, p.markdownRenderer.Summarize(source, n.name()), urlPath)
	if err == nil {
		err = e.checkSiteUnchanged(ctx, false)
	}
	if err == nil {
		err = p.parseSlots.acquire(ctx)
	}
	if err != nil {
		return nil, err
	}
	defer p.parseSlots.release()
	s.setArticle(p.markdownRenderer.RenderArticle(source, s.Lang, markdown.LinkResolver{BaseURL: v.BasePath, SourcePath: n.path}), v.Origin)
	s.IsEditorPreview, s.IconURL = true, ""
	return p.executeLayout(s).uncompressed, nil
}

// ServePreviewAsset serves a stylesheet, image, video or audio file that a page from
// [Renderer.Preview] refers to. It serves nothing else, and forbids scripts in what it serves, so it
// may be used in the origin of the web UI.
func (p *Renderer) ServePreviewAsset(w http.ResponseWriter, r *http.Request, v site.Visit) {
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
	media, _ := mediaTypeByName(v.Path)
	if kind, _, _ := strings.Cut(media, "/"); media != mediaTypeCSS && kind != "image" && kind != "video" && kind != "audio" {
		http.NotFound(w, r)
		return
	}
	v.Site.Audience = circlestate.AudienceMembers // the response is for an editor, so shared caches must not store it
	p.ServeSite(w, r, v)
}
