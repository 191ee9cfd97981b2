package site

import (
	"slices"
	"strings"
)

// ServeUnderscoreProp marks a published folder or a draft whose files are served even if their
// names start with an underscore. Earlier releases kept such files private, and editors may rely on
// that, so a folder without the property still hides them.
const ServeUnderscoreProp = "redhen:underscore"

// IsPrivatePath reports whether the slash-separated path p contains a name that starts with an
// underscore and is hidden from visitors. serveUnderscore says whether the site's folder has
// [ServeUnderscoreProp].
func IsPrivatePath(p string, serveUnderscore bool) bool {
	for name := range strings.SplitSeq(p, "/") {
		if isBuildAssetName(name) {
			return false
		}
		if strings.HasPrefix(name, "_") && (!serveUnderscore || isAlwaysPrivate(name)) {
			return true
		}
	}
	return false
}

// NeedsUnderscoreProp reports whether the path p is served only with [ServeUnderscoreProp].
func NeedsUnderscoreProp(p string) bool { return IsPrivatePath(p, false) && !IsPrivatePath(p, true) }

// isAlwaysPrivate recognizes folders that are private by convention, Jekyll's configuration, and
// the server code of Cloudflare Pages.
func isAlwaysPrivate(name string) bool {
	return IsJekyllConfig(name) || slices.Contains([]string{"_drafts", "_private", "_worker.js"}, strings.ToLower(name))
}

// IsJekyllConfig reports whether name is the name of Jekyll's configuration file.
func IsJekyllConfig(name string) bool {
	return slices.Contains([]string{"_config.yml", "_config.yaml", "_config.toml"}, strings.ToLower(name))
}

// isBuildAssetName reports whether name is one that Next, Nuxt, Astro, SvelteKit, Sphinx, Vite or
// webxdc apps use for the assets of their pages.
func isBuildAssetName(name string) bool {
	switch name {
	case "_next", "_nuxt", "_astro", "_app", "_static", "_images", "__external":
		return true
	}
	return strings.HasSuffix(name, ".js") && (strings.HasPrefix(name, "_commonjs") || strings.HasPrefix(name, "_plugin-"))
}
