//go:build !race

package appliance_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// layers lists the top-level folders from the lowest to the highest. A package may import only from
// its own layer and from lower ones.
func layers() []string {
	return []string{"board", "provision", "images", "raftnode", "appliance", "cmd"}
}

// independentLayers lists the pairs of layers that must not import each other in either direction.
func independentLayers() map[string][]string {
	return map[string][]string{
		"images":    {"raftnode"},
		"raftnode":  {"images"},
		"provision": {"board"},
	}
}

// allowedImporters maps an external dependency to the packages that may import it. A name that ends
// in a slash stands for all packages below it.
func allowedImporters() map[string][]string {
	return map[string][]string{
		"github.com/libp2p/go-libp2p": {"cmd/redhen/e2e/nat", "provision/p2p", "provision/p2p/", "provision/p2p/p2ptest", "provision/pair", "provision/p2p/rendezvous", "raftnode/network/transport/p2ptransport"},
		"go.etcd.io/raft/":            {"raftnode", "raftnode/replica/replicadir", "raftnode/replica/replicadir/", "raftnode/fsm/entry", "raftnode/fsm/confstate", "raftnode/storage/raftlog", "raftnode/replica/recovery", "raftnode/network/transport", "raftnode/raftnodetest"},
		"go.etcd.io/bbolt":            {"raftnode/storage/kv", "raftnode/replica/journal"},
		"github.com/mdlayher/":        {"board", "board/", "images/vmtest/wifilab/labinit"},
		"github.com/vishvananda/":     {"board", "board/"},
		"github.com/google/nftables":  {"board/container"},
		"github.com/insomniacslk/":    {"board", "board/", "images/vmtest/wifilab/labinit"},
		"golang.org/x/sys":            {"appliance/feature/services/snapshot", "board", "board/", "cmd/redhen/e2e/bench", "cmd/redhen/e2e/homenet", "cmd/redhen/e2e/nat", "images/vmtest/wifilab/labinit", "provision/fastsha256"},
		"github.com/go-webauthn/":     {"appliance/account"},
		"github.com/caddyserver/":     {"appliance/public/certs"},
		"github.com/mholt/":           {"appliance/public/certs"},
		"github.com/libdns/":          {"appliance/public/certs", "appliance/public/domain"},
		"github.com/miekg/":           {"appliance/public/certs", "appliance/public/certwatch", "appliance/public/dnsquery", "appliance/public/domain", "appliance/public/relay", "appliance/public/relay/", "cmd/redhen/e2e/homenet", "cmd/redhen/e2e/publicname", "cmd/redhen/e2e/remote"},
		"github.com/wneessen/":        {"appliance/health/mail"},
		"github.com/letsencrypt/":     {"appliance/public/certs", "cmd/redhen/e2e/publicname"},
		"github.com/gokrazy/":         {"appliance/system/update", "cmd/redhen", "images/"},
	}
}

func TestImports_FollowLayerOrder(t *testing.T) {
	forEachGoFile(t, func(pkg, path string, f *ast.File) {
		if layerRank(pkg) < 0 {
			t.Errorf("%s: %q is no layer", path, pkg)
		}
		for _, spec := range f.Imports {
			imp := strings.Trim(spec.Path.Value, `"`)
			checksStatus := slices.Contains([]string{"../raftnode/random_status_test.go", "../raftnode/random_fulldisks_test.go", "../raftnode/backlogs_test.go"}, path) && strings.HasPrefix(imp, "redhen/appliance/health/")
			if rest, ours := strings.CutPrefix(imp, "redhen/"); ours && !mayImport(pkg, rest) && !checksStatus {
				t.Errorf("%s imports %s: layers go one way", path, rest)
			}
			for dep, allowed := range allowedImporters() {
				if strings.HasPrefix(imp, dep) && !matchesPackage(pkg, allowed) {
					t.Errorf("%s imports %s; only %q may", path, imp, allowed)
				}
			}
		}
	})
}

// importOrder lists the children of a folder from the lowest to the highest. Outside tests, a
// package must not import a higher child. "." is the package of the folder itself.
func importOrder() map[string]string {
	return map[string]string{
		"appliance": "i18n docs media files account public health circle system frontend core boot appliancetest feature .",
		"raftnode":  "storage fsm maintenance replica network . raftnodetest",
	}
}

// rankWithinLayer returns the top-level folder of a package, and the package's position in that
// folder's import order. The position is -1 if the package is not listed.
func rankWithinLayer(pkg string) (top string, rank int) {
	parts := append(strings.Split(pkg, "/"), ".")
	return parts[0], slices.Index(strings.Fields(importOrder()[parts[0]]), parts[1])
}

func TestImports_FollowTheOrderWithinALayer(t *testing.T) {
	forEachGoFile(t, func(pkg, path string, f *ast.File) {
		top, own := rankWithinLayer(pkg)
		if importOrder()[top] == "" || strings.HasSuffix(path, "_test.go") {
			return
		}
		if own < 0 {
			t.Errorf("%s: importOrder does not list its folder", path)
		}
		for _, spec := range f.Imports {
			if otherTop, other := rankWithinLayer(strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), "redhen/")); otherTop == top && other > own {
				t.Errorf("%s imports %s, which is higher", path, spec.Path.Value)
			}
		}
	})
}

func TestLayout_HasUniquePackageNames(t *testing.T) {
	named := map[string]string{}
	forEachGoFile(t, func(pkg, _ string, _ *ast.File) {
		if other := named[path.Base(pkg)]; other != "" && other != pkg {
			t.Errorf("%s and %s have the same name", pkg, other)
		}
		named[path.Base(pkg)] = pkg
	})
}

// The logic of raftnode belongs in the components of a Node, and those must not refer to the Node
// itself.
func TestRaftnode_ComponentsDoNotReferenceNode(t *testing.T) {
	uses := 0
	forEachGoFile(t, func(pkg, path string, f *ast.File) {
		if pkg != "raftnode" || strings.HasSuffix(path, "_test.go") {
			return
		}
		for n := range ast.Preorder(f) {
			if star, ok := n.(*ast.StarExpr); ok && types.ExprString(star) == "*Node" {
				if uses++; filepath.Base(path) != "api.go" && filepath.Base(path) != "node.go" {
					t.Errorf("%s knows the Node", path)
				}
			}
		}
	})
	if uses == 0 || uses > 80 {
		t.Errorf("%d methods and functions have a *Node; want 80 at most", uses)
	}
}

func mayImport(pkg, imported string) bool {
	top, _, _ := strings.Cut(pkg, "/")
	below, _, _ := strings.Cut(imported, "/")
	return layerRank(imported) >= 0 && layerRank(imported) <= layerRank(pkg) && !slices.Contains(independentLayers()[top], below)
}

func TestPackages_HaveExactlyOnePackageComment(t *testing.T) {
	docs := map[string]int{}
	forEachGoFile(t, func(pkg, path string, f *ast.File) {
		if strings.HasSuffix(path, "_test.go") {
			return
		}
		docs[pkg] += 0
		if f.Doc != nil {
			docs[pkg]++
		}
	})
	if len(docs) < 10 {
		t.Fatalf("only %d packages found: the walk is broken", len(docs))
	}
	for pkg, n := range docs {
		if n != 1 {
			t.Errorf("%s has %d package comments; want 1", pkg, n)
		}
	}
}

func TestLayout_HasOnlyKnownTopLevelFolders(t *testing.T) {
	allowed := []string{"cmd", "appliance", "board", "raftnode", "provision", "images", "out"}
	entries, err := os.ReadDir(moduleRoot)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") && !slices.Contains(allowed, e.Name()) {
			t.Errorf("top-level folder %s: only %q and dot-folders", e.Name(), allowed)
		}
	}
}

func TestPackages_HaveNoGenericNames(t *testing.T) {
	banned := []string{"util", "utils", "common", "types", "model", "models", "helpers", "misc"}
	forEachGoFile(t, func(pkg, path string, _ *ast.File) {
		if slices.Contains(banned, filepath.Base(pkg)) {
			t.Errorf("%s: a package is one noun", path)
		}
	})
}

const moduleRoot = ".."

func matchesPackage(pkg string, allowed []string) bool {
	return slices.ContainsFunc(allowed, func(a string) bool {
		return pkg == a || strings.HasSuffix(a, "/") && strings.HasPrefix(pkg, a)
	})
}

func layerRank(pkg string) int {
	top, _, _ := strings.Cut(pkg, "/")
	return slices.Index(layers(), top)
}

// forEachGoFile calls fn for each Go file of the module. Test files of package x_test count as
// package x.
func forEachGoFile(t *testing.T, fn func(pkg, path string, f *ast.File)) {
	t.Helper()
	files, err := parseModule()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		fn(f.pkg, f.path, f.syntax)
	}
}

type sourceFile struct {
	pkg, path string
	syntax    *ast.File
}

var parseModule = sync.OnceValues(func() (files []sourceFile, err error) {
	err = filepath.WalkDir(moduleRoot, func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && (strings.HasPrefix(d.Name(), ".") && d.Name() != ".." || d.Name() == "testdata" || d.Name() == "out") {
			return filepath.SkipDir
		}
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		pkg, err := filepath.Rel(moduleRoot, filepath.Dir(path))
		if err != nil {
			return err
		}
		files = append(files, sourceFile{filepath.ToSlash(pkg), path, f})
		return nil
	})
	return files, err
})
