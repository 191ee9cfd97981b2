package gomodules

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/images/notices"
)

var (
	// licenseFilePattern matches the files that state a licence, such as LICENSE-MIT or COPYING.
	licenseFilePattern = regexp.MustCompile(`(?i)^(licen[cs]e|copying)([-._].*)?$`)
	// noticeFilePattern matches the other files and directories that must accompany a binary.
	noticeFilePattern = regexp.MustCompile(`(?i)^((notice|patents|copyright)(\.txt|\.md)?|.*-licen[cs]e(\.txt|\.md|\.html)?|third[-_]party[-_](licen[cs]es|notices).*)$`)
)

// licenseHeaders names, for a module that is published without its repository's licence file, the
// source file whose first comment states the licence.
var licenseHeaders = map[string]string{"github.com/rootless-containers/proto/go-proto": "rootlesscontainers.pb.go"}

// describe returns the notice of a module whose files are in source. The notice has the licence
// files in the directories of the linked packages and in their parent directories.
func describe(source fs.FS, m *module) (notices.Part, error) {
	p := notices.Part{Name: m.Path, Version: m.Version}
	names, err := findNoticeFiles(source, m.packageDirs)
	if err != nil {
		return p, err
	}
	header := licenseHeaders[m.Path]
	if header != "" {
		names = append(names, header)
	}
	var licenses []string
	for _, name := range names {
		b, err := fs.ReadFile(source, name)
		if err != nil {
			return p, err
		}
		if name == header {
			b, _, _ = bytes.Cut(b, []byte("\n\n"))
		}
		p.Texts = append(p.Texts, notices.NewText(name, b))
		if name == header || licenseFilePattern.MatchString(path.Base(name)) {
			ids, err := identify(string(b))
			if err != nil {
				return p, fmt.Errorf("%s: %w", name, err)
			}
			licenses = append(licenses, ids...)
		}
	}
	if header == "" && !slices.ContainsFunc(names, licenseFilePattern.MatchString) {
		return p, errNoLicense
	}
	p.License = strings.Join(slices.Compact(slices.Sorted(slices.Values(licenses))), ", ")
	if slices.Contains(licenses, mpl) {
		p.Sources = []string{"go mod download " + m.Path + "@" + m.Version}
	}
	return p, nil
}

// findNoticeFiles returns the licence and notice files in packageDirs and their parent directories.
func findNoticeFiles(source fs.FS, packageDirs []string) (names []string, err error) {
	dirs := map[string]bool{}
	for _, dir := range packageDirs {
		for ; !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		entries, err := fs.ReadDir(source, dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			name, isNotice := path.Join(dir, e.Name()), noticeFilePattern.MatchString(e.Name())
			switch {
			case e.IsDir() && isNotice:
				inside, _ := fs.Glob(source, name+"/*") // the pattern is valid
				names = append(names, inside...)
			case e.IsDir() || path.Ext(name) == ".go" || path.Ext(name) == ".docs": // documentation is not shipped
			case isNotice || licenseFilePattern.MatchString(e.Name()):
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// describeAsset returns the notice of an asset of the module whose files are in source.
func describeAsset(source fs.FS, a notices.Asset) (notices.Part, error) {
	for _, pattern := range a.Files {
		names, _ := fs.Glob(source, pattern) // an invalid pattern matches nothing
		if len(names) == 0 {
			return a.Part, fmt.Errorf("%s: %s has no %s", a.Name, a.Module, pattern)
		}
		for _, name := range names {
			b, err := fs.ReadFile(source, name)
			if err != nil {
				return a.Part, fmt.Errorf("%s: %w", a.Name, err)
			}
			if ext := path.Ext(name); ext == ".js" || ext == ".css" {
				comment, _, ok := bytes.Cut(b, []byte("*/"))
				if !ok {
					continue
				}
				b = append(comment, "*/"...)
			}
			a.Texts = append(a.Texts, notices.NewText(name, b))
		}
	}
	return a.Part, nil
}
