package timeline

import (
	"slices"
	"strings"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
)

// textIndex holds the searchable texts of one folder in a few contiguous arrays. Visiting the texts
// of 100,000 files one by one would take ten times as long.
type textIndex struct {
	keywords  []thumbstore.Keywords // of each file when the index was built; nil if no file has any
	names     searchLines           // one line for each of the fileCount files
	fileCount int
	// words has a line for each of the wordCount distinct words in captions, albums and keywords.
	words               searchLines
	wordCount           int
	wordUses, albumUses []textUse
	labels              []label // the distinct people and tags
	labelUses           []textUse
}

// textUse says that a file has a word or a label. Both are given by their index in the folder.
type textUse struct{ file, text int32 }

type label struct {
	kind photometa.KeywordKind
	text string
}

// indexTexts returns the text index of each folder. It reuses those that are still valid.
func (pi *photoIndex) indexTexts() []*textIndex {
	list := make([]*textIndex, len(pi.folders))
	for k, f := range pi.folders {
		var keywords []thumbstore.Keywords
		if first := int(pi.firstFileIndex[f]); pi.keywordsOfFile != nil {
			keywords = pi.keywordsOfFile[first : first+int(f.files.len())]
		}
		if list[k] = f.textIndex.Load(); list[k] == nil || !slices.Equal(list[k].keywords, keywords) {
			list[k] = newTextIndex(&f.files, slices.Clone(keywords))
			f.textIndex.Store(list[k])
		}
	}
	return list
}

func newTextIndex(files *fileList, keywords []thumbstore.Keywords) *textIndex {
	index, wordIDs, labelIDs := &textIndex{keywords: keywords, fileCount: int(files.len())}, map[string]int32{}, map[label]int32{}
	var names, words []string
	for i, x := range files.all() {
		addWords := func(uses *[]textUse, text string) {
			for word := range strings.FieldsSeq(text) {
				*uses = append(*uses, textUse{i, intern(wordIDs, &words, word)})
			}
		}
		d := x.description()
		names = append(names, x.name)
		addWords(&index.wordUses, d.caption)
		addWords(&index.albumUses, d.albums)
		texts := d.people
		if keywords != nil {
			texts = keywords[i].List() + texts
		}
		for kind, text := range texts.All() {
			if addWords(&index.wordUses, text); kind == photometa.Person || kind == photometa.Tag {
				index.labelUses = append(index.labelUses, textUse{i, intern(labelIDs, &index.labels, label{kind, text})})
			}
		}
	}
	index.names, index.words, index.wordCount = newSearchLines(names), newSearchLines(words), len(words)
	index.wordUses, index.albumUses, index.labelUses = slices.Clone(index.wordUses), slices.Clone(index.albumUses), slices.Clone(index.labelUses) // drop the spare capacity
	return index
}

// intern returns the index of value in list, to which it appends a new value. ids holds the indexes.
func intern[T comparable](ids map[T]int32, list *[]T, value T) int32 {
	id, isKnown := ids[value]
	if !isKnown {
		id = int32(len(*list))
		ids[value], *list = id, append(*list, value)
	}
	return id
}

// match returns for each file the words of q in its caption and keywords, and in its imported albums
// unless the searching user is not the owner.
func (x *textIndex) match(q textQuery, isShared bool) []wordSet {
	byFile, byWord := make([]wordSet, x.fileCount), make([]wordSet, x.wordCount)
	x.words.match(q, byWord)
	for _, use := range x.wordUses {
		byFile[use.file] |= byWord[use.text]
	}
	for i := 0; i < len(x.albumUses) && !isShared; i++ {
		byFile[x.albumUses[i].file] |= byWord[x.albumUses[i].text]
	}
	return byFile
}

// searchLines holds the [collation.SearchForms] of several texts, each on a line that ends with a
// newline.
type searchLines string

func newSearchLines(texts []string) searchLines {
	var lines []byte
	for _, text := range texts {
		folded, expanded := collation.SearchForms(text)
		if expanded != folded {
			folded += " " + expanded
		}
		lines = append(append(lines, strings.ReplaceAll(folded, "\n", " ")...), '\n')
	}
	return searchLines(lines)
}

// match adds to found[i] the required words of q that occur in line i.
func (l searchLines) match(q textQuery, found []wordSet) {
	for _, t := range q.terms {
		needle := t.RequiredSubstring()
		for rest, line := string(l), 0; rest != "" && q.requiredWords&t.word != 0; line++ {
			at := strings.Index(rest, needle)
			if at < 0 {
				break
			}
			start, end := strings.LastIndexByte(rest[:at], '\n')+1, at+strings.IndexByte(rest[at:], '\n')
			if line += strings.Count(rest[:start], "\n"); t.MatchesForms(rest[start:end], "") {
				found[line] |= t.word
			}
			rest = rest[end+1:]
		}
	}
}
