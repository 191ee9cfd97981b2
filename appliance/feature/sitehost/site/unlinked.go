package site

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// KeptPrivateDir is the folder of a site to which unlinked files are moved to keep them private. No
// release serves it.
const KeptPrivateDir = "_private/unlinked"

// These limits apply to one search for references. Pages have priority over other files.
const (
	maxSearchedFiles = 1000
	maxSearchedBytes = 16 << 20
	maxComparisons   = 10_000_000
)

var (
	pagePattern     = regexp.MustCompile(`(?i)(/index)?\.(html?|md|markdown)$`)
	searchedPattern = regexp.MustCompile(`(?i)\.(html?|md|markdown|css|m?js|json|webmanifest|svg|xml)$`)
	documentPattern = regexp.MustCompile(`(?i)\.([ct]sv|xlsx?|docx?|od[st]|pdf|txt|md|ya?ml|vcf|sql|db|zip|bak)$`)
	escapePattern   = regexp.MustCompile(`%[[:xdigit:]]{2}|\\[_/]`)
)

// FindUnlinked returns the files that are served only because of [ServeUnderscoreProp] and to which
// no page refers, directly or through other files. names are the paths of all files without a
// leading slash, and read returns at most the first limit bytes of a file.
//
// Scripts compute the names of their assets. A folder from which a script is loaded therefore counts
// as linked, except for its documents.
func FindUnlinked(names []string, read func(name string, limit int64) ([]byte, error)) ([]string, error) {
	s := referenceSearch{unlinked: map[string]bool{}, byLastWord: map[string][]reference{}, scriptFolders: map[string]bool{}}
	for _, name := range slices.Sorted(slices.Values(names)) {
		s.addFile(name)
	}
	s.queue = append(s.queue, s.assets...)
	for i, bytesLeft := 0, int64(maxSearchedBytes); i < min(len(s.queue), maxSearchedFiles) && bytesLeft > 0 && len(s.unlinked) > 0; i++ {
		content, err := read(s.queue[i], min(bytesLeft, maxSearchedBytes/4))
		if err != nil {
			return nil, err
		}
		bytesLeft -= int64(len(content))
		s.search(s.queue[i], string(content))
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool {
		return !s.unlinked[name] || s.scriptFolders[OutermostUnderscorePath(name)] && !documentPattern.MatchString(name)
	}), nil
}

// OutermostUnderscorePath returns the folder whose underscore hides the file p, or else p.
func OutermostUnderscorePath(p string) string {
	for NeedsUnderscoreProp(path.Dir(p)) {
		p = path.Dir(p)
	}
	return p
}

// referenceSearch holds the state of one call of [FindUnlinked].
type referenceSearch struct {
	queue, assets           []string // the files to search; assets follow the pages
	unlinked, scriptFolders map[string]bool
	byLastWord              map[string][]reference
	comparisons             int
}

// reference is a way to refer to a file. Every URL from outside folder ends with suffix.
type reference struct{ name, folder, suffix string }

func (s *referenceSearch) addFile(name string) {
	switch {
	case IsPrivatePath(name, true) || strings.Contains("/"+name, "/."):
	case NeedsUnderscoreProp(name):
		s.unlinked[name] = true
		folder := OutermostUnderscorePath(name)
		suffix := strings.ToLower(name[strings.LastIndexByte(folder, '/')+1:])
		for _, suffix := range []string{suffix, pagePattern.ReplaceAllString(suffix, "")} {
			word := suffix[len(strings.TrimRightFunc(suffix, isWordRune)):]
			s.byLastWord[word] = append(s.byLastWord[word], reference{name, folder, suffix})
		}
	case pagePattern.MatchString(name):
		s.queue = append(s.queue, name)
	case searchedPattern.MatchString(name):
		s.assets = append(s.assets, name)
	}
}

func isWordRune(r rune) bool {
	return unicode.In(r, unicode.L, unicode.N, unicode.M) || strings.ContainsRune("._-", r)
}

// search marks the files whose names occur in the text of the file from.
func (s *referenceSearch) search(from, text string) {
	text = strings.ToLower(escapePattern.ReplaceAllStringFunc(text, func(escape string) string {
		if b, err := strconv.ParseUint(escape[1:], 16, 8); err == nil {
			return string([]byte{byte(b)})
		}
		return escape[1:]
	}))
	end, folder := 0, OutermostUnderscorePath(from)
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isWordRune(r) }) {
		end += strings.Index(text[end:], word) + len(word)
		for _, r := range s.byLastWord[word] {
			if s.comparisons++; s.comparisons > maxComparisons {
				return
			}
			if s.unlinked[r.name] && (r.folder == folder || strings.HasSuffix(text[:end], r.suffix)) {
				s.markLinked(r)
			}
		}
	}
}

func (s *referenceSearch) markLinked(r reference) {
	if delete(s.unlinked, r.name); searchedPattern.MatchString(r.name) {
		s.queue = append(s.queue, r.name)
	}
	if ext := path.Ext(r.name); ext == ".js" || ext == ".mjs" {
		s.scriptFolders[r.folder] = true
	}
}
