package space

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/raftnode/fsm/catalog"
)

const (
	maxNameBytes = 255 // maximum length of one name
	// maxPathDepth limits the number of names in a path. Nothing new is created deeper than
	// [catalog.MaxPathDepth]. However, moving a folder can take its contents deeper than that, and
	// they must remain accessible.
	maxPathDepth = 4096
)

// Clean returns p in the canonical form that all frontends use: "/" for the root, and otherwise
// "/a/b" without a trailing slash. Names are normalized to NFC, because macOS sends NFD. Empty
// names and "." are dropped.
//
// Clean returns [ErrBadName] for any invalid name. That includes "..", which no legitimate client
// sends.
func Clean(p string) (string, error) {
	if !utf8.ValidString(p) {
		return "", fmt.Errorf("%w: not UTF-8", ErrBadName)
	}
	var b strings.Builder
	depth := 0
	for name := range strings.SplitSeq(p, "/") {
		if name == "" || name == "." {
			continue
		}
		name = norm.NFC.String(name)
		if err := CheckName(name); err != nil {
			return "", err
		}
		if depth++; depth > maxPathDepth {
			return "", fmt.Errorf("%w: more than %d folders deep", ErrBadName, maxPathDepth)
		}
		b.WriteByte('/')
		b.WriteString(name)
	}
	if depth == 0 {
		return "/", nil
	}
	return b.String(), nil
}

// CheckName returns an error that wraps [ErrBadName] if name is not a valid file name.
func CheckName(name string) error {
	switch {
	case name == "" || name == "." || name == "..":
		return fmt.Errorf("%w: %q", ErrBadName, name)
	case len(name) > maxNameBytes:
		return fmt.Errorf("%w: %d bytes, at most %d", ErrBadName, len(name), maxNameBytes)
	case strings.ContainsRune(name, '/') || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("%w: %q", ErrBadName, name)
	}
	return nil
}

// Split splits a clean path into its directory and its last name. For the root it returns "/" and
// "".
func Split(p string) (dir, name string) {
	i := strings.LastIndexByte(p, '/')
	return p[:max(i, 1)], p[i+1:]
}

// Join returns the path of name in the directory dir.
func Join(dir, name string) string {
	if dir == "/" {
		return "/" + name
	}
	return dir + "/" + name
}

// IsWithin reports whether the clean path p is dir or lies below dir.
func IsWithin(p, dir string) bool {
	rest, ok := strings.CutPrefix(p, dir)
	if !ok {
		return dir == "/"
	}
	return rest == "" || rest[0] == '/' || dir == "/"
}

// isTooDeep reports whether a clean path is too deep for a new entry.
func isTooDeep(p string) bool { return strings.Count(p, "/") > catalog.MaxPathDepth }
