package i18n

import (
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/language"
)

//go:embed */*.txt
var ownFiles embed.FS

// programCatalog has this package's messages and all that [AddMessages] has added.
var programCatalog = newCatalog(ownFiles)

// AddMessages adds a folder of messages to all translators, including those that are in use. The
// folder has the layout LANGUAGE/SUBJECT.txt, and may lack any language. A second call with the same
// name does nothing. AddMessages is safe for concurrent use, also with lookups.
//
// The files are read by the next lookup, so a command that prints no message does not parse them.
// That lookup panics if a file is invalid or repeats a key, because that is a bug in the program.
func AddMessages(name string, folder fs.FS) { programCatalog.add(name, folder) }

// catalog gives the translators of all languages their messages.
type catalog struct {
	languages []*Translator // English first; never changes

	mu      sync.Mutex
	folders map[string]fs.FS // by name; replaced and never modified
}

// newCatalog returns a catalog with the messages of base, and a translator for each of its languages.
func newCatalog(base fs.FS) *catalog {
	english := newTranslator("en", nil)
	c := &catalog{languages: []*Translator{english}}
	entries, err := fs.ReadDir(base, ".")
	if err != nil {
		panic(err)
	}
	for _, e := range entries {
		if e.Name() != english.lang {
			c.languages = append(c.languages, newTranslator(e.Name(), english))
		}
	}
	c.add("i18n", base)
	return c
}

func newTranslator(lang string, fallback *Translator) *Translator {
	linking := &Translator{lang: lang, tag: language.Make(lang), fallback: fallback}
	linking.linking = linking
	return &Translator{lang: lang, tag: linking.tag, fallback: fallback, linking: linking}
}

func (c *catalog) add(name string, folder fs.FS) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.folders[name] != nil {
		return
	}
	folders := map[string]fs.FS{name: folder}
	maps.Copy(folders, c.folders)
	c.folders = folders
	for _, tr := range c.languages {
		tr.setLoader(sync.OnceValue(func() map[string]string { return mustReadMessages(folders, tr.lang) }))
	}
}

// mustReadMessages returns the messages that the folders have in one language.
func mustReadMessages(folders map[string]fs.FS, lang string) map[string]string {
	messages := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(folders)) {
		if err := readFolder(messages, folders[name], lang); err != nil {
			panic(fmt.Errorf("i18n: read the messages of %s: %w", name, err))
		}
	}
	return messages
}

// readFolder adds the messages that a folder has in one language to messages.
func readFolder(messages map[string]string, folder fs.FS, lang string) error {
	files, err := fs.Glob(folder, lang+"/*.txt")
	if err != nil {
		return err
	}
	for _, file := range files {
		content, err := fs.ReadFile(folder, file)
		if err != nil {
			return err
		}
		if err := parseFile(messages, string(content)); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

// Parse returns a translator that has only the messages of one file, with lines of the form
// "key = text". A line that starts with # is a comment. The argument lang is the language code, such
// as "en".
func Parse(lang, file string) (*Translator, error) {
	messages := map[string]string{}
	if err := parseFile(messages, file); err != nil {
		return nil, fmt.Errorf("i18n: messages for %s: %w", lang, err)
	}
	tr := newTranslator(lang, nil)
	tr.setLoader(func() map[string]string { return messages })
	return tr, nil
}

// parseFile adds the messages of a file to messages. It rejects a key that is already there.
func parseFile(messages map[string]string, file string) error {
	for i, line := range strings.Split(file, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, text, ok := strings.Cut(line, " = ")
		if !ok {
			return fmt.Errorf("line %d is not a message: %q", i+1, line)
		}
		if _, isDuplicate := messages[key]; isDuplicate {
			return fmt.Errorf("line %d repeats the key %s", i+1, key)
		}
		messages[key] = text
	}
	return nil
}
