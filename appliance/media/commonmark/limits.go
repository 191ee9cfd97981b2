package commonmark

import (
	"bytes"
	"errors"
	"strings"
	"time"

	"github.com/yuin/goldmark/parser"
)

// Limits on the cost of a page. A document that exceeds any of them is shown as plain source text.
const (
	maxSyntaxElements        = 100_000 // lines, cells and markup characters; about 300 bytes each while parsing
	maxDelimiterMatchingCost = 100e6   // delimiter matching: markup characters times bytes, summed over paragraphs
	MaxNestingDepth          = 40      // block quotes and lists that start on one line
	maxFootnoteLabels        = 4000    // footnotes and references to them; sorting them takes quadratic time
	MaxHTMLBytes             = 3 << 20 // size of the output
	// maxParseTime guards against slow cases that the other limits miss.
	maxParseTime = 2 * time.Second
)

// ErrTooComplex means that a document exceeds the limits on the cost of a page, such as
// maxSyntaxElements.
var ErrTooComplex = errors.New("markdown is too complex for one page")

// isTooComplex estimates, without parsing, whether parsing the source would take too much time or
// memory.
func isTooComplex(source string) bool {
	var elements, delimiterCost, columns, markupChars, length int
	for line := range strings.Lines(source) {
		rest := strings.TrimLeft(line, " \t>-+*0123456789.)")
		prefix, blank := line[:len(line)-len(rest)], strings.TrimSpace(line) == ""
		nesting, n := strings.Count(prefix, ">")+len(strings.Fields(prefix)), countMarkupChars(line)
		if blank {
			columns = 0
		}
		if blank || strings.Contains(strings.TrimLeft(prefix, " >"), " ") || strings.HasPrefix(rest, "|") { // a new paragraph, list item or table row
			markupChars, length = 0, 0
		}
		columns = max(columns, strings.Count(line, "|")) // the parser pads short table rows to the full number of columns
		elements += 1 + n + nesting + 2*columns
		delimiterCost += (markupChars+n)*(length+len(line)) - markupChars*length
		markupChars, length = markupChars+n, length+len(line)
		isTooDeep := nesting > MaxNestingDepth && strings.Trim(line, "-* \t\n") != ""
		if elements > maxSyntaxElements || delimiterCost > maxDelimiterMatchingCost || isTooDeep {
			return true
		}
	}
	return strings.Count(source, "[^") > maxFootnoteLabels
}

func countMarkupChars(line string) (n int) {
	for i := range len(line) {
		if strings.IndexByte("*_~[]`<&\"'@", line[i]) >= 0 {
			n++
		}
	}
	return n
}

// deadlineContext is a parser context that aborts parsing after a deadline, by panicking. The
// parser cannot be stopped in any other way, and it calls its context for every line and markup
// character.
type deadlineContext struct {
	parser.Context
	deadline  time.Time
	callCount int
}

func (c *deadlineContext) checkDeadline() {
	if c.callCount++; c.callCount%64 == 0 && time.Now().After(c.deadline) {
		panic(ErrTooComplex)
	}
}

func (c *deadlineContext) Get(k parser.ContextKey) any { c.checkDeadline(); return c.Context.Get(k) }
func (c *deadlineContext) OpenedBlocks() []parser.Block {
	c.checkDeadline()
	return c.Context.OpenedBlocks()
}
func (c *deadlineContext) LastDelimiter() *parser.Delimiter {
	c.checkDeadline()
	return c.Context.LastDelimiter()
}
func (c *deadlineContext) RemoveDelimiter(d *parser.Delimiter) {
	c.checkDeadline()
	c.Context.RemoveDelimiter(d)
}
func (c *deadlineContext) IsInLinkLabel() bool { c.checkDeadline(); return c.Context.IsInLinkLabel() }

// LimitedBuffer is a buffer that accepts at most MaxHTMLBytes in total. The limit is needed because
// a document can refer to one long link many times.
type LimitedBuffer struct {
	Buffer       bytes.Buffer // may be reset, which does not renew the limit
	bytesWritten int
	IsFull       bool // a write has failed
}

// Write appends p to the buffer, or returns [ErrTooComplex].
func (b *LimitedBuffer) Write(p []byte) (int, error) {
	if b.bytesWritten += len(p); b.IsFull || b.bytesWritten > MaxHTMLBytes {
		b.IsFull = true
		return 0, ErrTooComplex
	}
	return b.Buffer.Write(p)
}
