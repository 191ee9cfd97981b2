package commonmark

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"
)

// ErrNoTask means that a task was changed or removed, or can no longer be told from an equal one.
var ErrNoTask = errors.New("no such task")

// Task is a list item that starts with a checkbox.
type Task struct {
	// Line and Column locate the byte between the brackets. Both count from zero.
	Line, Column int
	IsChecked    bool

	checkbox *extast.TaskCheckBox
	textHash string // of the rest of the line
	// id consists of textHash, a hash of the heading and the items above the task, and the position
	// among the tasks for which both are equal. It ends in uniqueSuffix if no other task has the text.
	id string
}

const uniqueSuffix = "-only"

// FindTask returns the task with an ID that [RenderDocument] has written, possibly for an older version
// of the text. It does not need that version, which a member of a shared folder may not read. The
// error is [ErrNoTask] or [ErrTooComplex].
func FindTask(source, id string) (Task, error) {
	tree, _, err := parseDocument(source)
	if err != nil {
		return Task{}, err
	}
	textHash, _, _ := strings.Cut(id, "-")
	id, wasUnique := strings.CutSuffix(id, uniqueSuffix)
	for _, task := range tree.tasks() {
		taskID, isUnique := strings.CutSuffix(task.id, uniqueSuffix)
		if taskID == id {
			return task, nil
		}
		// The only task with its text is recognized wherever it has moved.
		if wasUnique && isUnique && task.textHash == textHash {
			return task, nil
		}
	}
	return Task{}, ErrNoTask
}

// tasks returns the tasks of a document. Checking a task changes no ID.
func (t Tree) tasks() (tasks []Task) {
	lineStarts := findLineStarts(t.Source)
	heading := ""
	places := map[ast.Node]string{} // for each list item, a hash of its text and of all that is above it
	for _, n := range descendants(t.Root) {
		if n.Kind() == ast.KindHeading {
			heading = shortHash(t.text(n))
		}
		if n.Kind() == ast.KindListItem && n.HasChildren() {
			places[n] = shortHash(heading + places[n.Parent().Parent()] + t.firstLine(n.FirstChild()))
		}
		checkbox, ok := n.(*extast.TaskCheckBox)
		if !ok {
			continue
		}
		block := checkbox.Parent()
		start := block.Lines().At(0).Start
		offset := start + bytes.IndexByte(t.Source[start:], '[') + 1
		next, _ := slices.BinarySearch(lineStarts, offset+1)
		task := Task{Line: next - 1, Column: offset - lineStarts[next-1], IsChecked: checkbox.IsChecked, checkbox: checkbox}
		task.textHash = shortHash(t.firstLine(block))
		task.id = task.textHash + "-" + places[block.Parent()]
		tasks = append(tasks, task)
	}
	numberEqualTasks(tasks)
	return tasks
}

func findLineStarts(source []byte) (starts []int) {
	offset := 0
	for line := range bytes.Lines(source) {
		starts = append(starts, offset)
		offset += len(line)
	}
	return starts
}

// firstLine returns the first line of the text of a block, without its checkbox.
func (t Tree) firstLine(block ast.Node) string {
	if block.Type() != ast.TypeBlock || block.Lines().Len() == 0 {
		return ""
	}
	segment := block.Lines().At(0)
	line := string(segment.Value(t.Source))
	if _, isTask := block.FirstChild().(*extast.TaskCheckBox); isTask {
		_, line, _ = strings.Cut(line, "]")
	}
	return strings.TrimSpace(line)
}

func shortHash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:8])
}

// numberEqualTasks completes the IDs. An ID includes the number of equal tasks, so that it becomes
// invalid if one of them is added or removed.
func numberEqualTasks(tasks []Task) {
	totals, seen := map[string]int{}, map[string]int{}
	for _, task := range tasks {
		totals[task.id]++
		totals[task.textHash]++
	}
	for i, task := range tasks {
		seen[task.id]++
		tasks[i].id = fmt.Sprintf("%s-%dof%d", task.id, seen[task.id], totals[task.id])
		if totals[task.textHash] == 1 {
			tasks[i].id += uniqueSuffix
		}
	}
}

// prepareTask replaces the checkbox with a button, and makes the text its label.
func (d *documentBuilder) prepareTask(task Task) {
	block := task.checkbox.Parent()
	field, disabled := "check", ""
	if task.IsChecked {
		field = "uncheck"
	}
	if d.options.IsReadOnly {
		disabled = " disabled"
	}
	button := fmt.Sprintf(`<button class="round" role="checkbox" aria-checked="%t" aria-label="%s" name="%s" value="%s"%s></button>`,
		task.IsChecked, html.EscapeString(d.text(block)), field, task.id, disabled)
	block.ReplaceChild(block, task.checkbox, &markup{html: "<label>" + button + "<span>"})
	block.AppendChild(block, &markup{html: "</span></label>"})
	block.Parent().SetAttributeString("class", []byte("task"))
	block.Parent().SetAttributeString("data-key", []byte(task.id))
}

// linkBeforeCheckbox keeps goldmark from reading the start of a link such as [x](address) as a
// checkbox, which a tap would then destroy. It hands such text to the link parser.
type linkBeforeCheckbox struct{}

var checkboxLikeLinkPattern = regexp.MustCompile(`^\[[\sxX]\]\(`)

func (linkBeforeCheckbox) Trigger() []byte { return []byte{'['} }

func (linkBeforeCheckbox) Parse(parent ast.Node, block text.Reader, pc parser.Context) ast.Node {
	line, _ := block.PeekLine()
	if !checkboxLikeLinkPattern.Match(line[:min(len(line), len("[x]("))]) {
		return nil
	}
	return parser.NewLinkParser().Parse(parent, block, pc)
}
