package commonmark

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"redhen/appliance/media/commonmark/commonmarktest"
)

func fileURL(prefix, target string) string {
	return (&url.URL{Path: prefix + path.Join("/", target)}).EscapedPath()
}

var testOptions = DocumentOptions{
	PageURL: func(target string) string { return fileURL("/files", target) },
	ImageURL: func(target string) string {
		if path.Ext(target) != ".jpg" {
			return ""
		}
		return fileURL("/get", target)
	},
}

func render(t *testing.T, source string) string {
	t.Helper()
	rendered, err := RenderDocument(source, testOptions)
	if err != nil {
		t.Fatalf("%q: %v", source, err)
	}
	return rendered
}

func TestRenderDocument_KeepsTextAsText(t *testing.T) {
	for source, want := range map[string]string{
		"# Main\n# Main\n###### Small":     `<h2 id="md-main">Main</h2><h2 id="md-main-1">Main</h2><h6 id="md-small">Small</h6>`,
		"\"a\" --b *c*\nd<br>e":            `<p>&quot;a&quot; --b <em>c</em><br>d<br>e</p>`,
		"<script>alert(1)</script>":        `<pre>&lt;script&gt;alert(1)&lt;/script&gt;</pre>`,
		"a <b id=status>b</b> <!-- c -->":  `<p>a &lt;b id=status&gt;b&lt;/b&gt; &lt;!-- c --&gt;</p>`,
		"[a *b*](javascript:x) <data:c>":   `<p>a <em>b</em> data:c</p>`,
		"[a](java&#115;cript:x) [b](x:y)":  `<p>a b</p>`,
		"[a](#main) [b](<my list.md?x>)":   `<p><a href="#md-main" rel="noreferrer">a</a> <a href="/files/my%20list.md" rel="noreferrer">b</a></p>`,
		"![Hen](hen.jpg?do=x)":             `<p><img src="/get/hen.jpg" alt="Hen" loading="lazy"></p>`,
		"![Hen](https://e.example/a.jpg)":  `<p><a href="https://e.example/a.jpg" rel="noreferrer">Hen</a></p>`,
		"![](//e.example/a.jpg)":           `<p><a href="https://e.example/a.jpg" rel="noreferrer">https://e.example/a.jpg</a></p>`,
		"[![Hen](http://e.example)](a.md)": `<p><a href="/files/a.md" rel="noreferrer">Hen</a></p>`,
		"![Plan](plan.pdf) ![b](data:x)":   `<p><a href="/files/plan.pdf" rel="noreferrer">Plan</a> b</p>`,
		"```a&#32;toast\nb\n```":           `<pre><code>b</code></pre>`,
		"- [x](a.md)":                      `<ul><li><a href="/files/a.md" rel="noreferrer">x</a></li></ul>`,
		"---\ntags: <a>\n---\nText":        `<pre>---tags: &lt;a&gt;---</pre><p>Text</p>`,
	} {
		if got := strings.ReplaceAll(render(t, source), "\n", ""); got != want {
			t.Errorf("%q:\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestRenderDocument_EnforcesCostLimits(t *testing.T) {
	inputs := commonmarktest.PathologicalInputs(40_000)
	inputs["long"] = strings.Repeat("a", MaxDocumentBytes+1)
	inputs["one long link"] = "[a]: " + strings.Repeat("x", 100_000) + "\n" + strings.Repeat("\n![a]\n", 1000)
	for name, source := range inputs {
		if _, err := RenderDocument(source, testOptions); !errors.Is(err, ErrTooComplex) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	render(t, strings.Repeat("- [ ] Eggs from the *red* hens\n", 3000))
	if _, err := parseUntil(time.Time{}, documentEngine(), strings.Repeat("*a* ", 100)); err == nil {
		t.Error("parsing continues after its deadline")
	}
}

var taskIDPattern = regexp.MustCompile(`<button [^>]* value="([^"]*)"`)

func taskIDs(rendered string) (ids []string) {
	for _, m := range taskIDPattern.FindAllStringSubmatch(rendered, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

const nestedTasks = `---
tags:
- [ ] front matter
---
- [ ] milk
- [x] milk
	- [X] milk
	  1. [ ]milk

> * [ ] quoted
>   > - - [ ] deep

~~~
- [ ] fenced
~~~

    - [ ] indented

[ ] no list
- text [ ] later
- ` + "`[ ]`" + ` code
-
  [ ] second line

[^a]: - [ ] footnote

- [ ] ü [ ] last`

func TestFindTask_LocatesEveryCheckbox(t *testing.T) {
	var got []string
	for _, id := range taskIDs(render(t, nestedTasks)) {
		task, err := FindTask(nestedTasks, id)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(task.Line, ":", task.Column, " ", task.IsChecked))
	}
	want := []string{"4:3 false", "5:3 true", "6:4 true", "7:7 false", "9:5 false", "10:11 false", "22:3 false", "26:3 false", "24:9 false"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestFindTask_InChangedText(t *testing.T) {
	const opened = "# Shop\n- [ ] eggs\n- [ ] milk\n- [ ] milk\n# Market\n- [ ] milk\n"
	const gone = -1
	ids := taskIDs(render(t, opened))
	for current, want := range map[string][]int{
		"# Shop\n- [x] eggs\n- [x] milk\n- [ ] milk\n# Market\n- [X] milk\n":             {1, 2, 3, 5},
		"# Shop\n- [ ] salt\n- [ ] eggs\n- [ ] milk\n- [ ] milk\n# Market\n- [ ] milk\n": {2, 3, 4, 6},
		"# Market\n- [ ] milk\n- [ ] eggs\n# Shop\n1. [ ] milk\n2. [ ] milk\n":           {2, 4, 5, 1},
		"# Shop\n- [ ] six eggs\n- [ ] milk\n# Market\n- [ ] milk\n":                     {gone, gone, gone, 4},
		"# Shop\n- [ ] eggs\n# Market\n- [ ] eggs\n":                                     {1, gone, gone, gone},
		"# Market\n- [ ] milk\n```\n- [ ] eggs\n```\n":                                   {gone, gone, gone, 1},
	} {
		for i, id := range ids {
			task, err := FindTask(current, id)
			if err != nil {
				task.Line = gone
			}
			if task.Line != want[i] {
				t.Errorf("%q: task %d is in line %d (%v), want %d", current, i, task.Line, err, want[i])
			}
		}
	}
}

var (
	allowedTag = regexp.MustCompile(`^(p|h[2-6]|a|em|strong|del|code|pre|br|hr|ul|ol|li|blockquote|div|table|thead|tbody|tr|th|td|sup|img|label|span|button)$`)
	// allowedAttribute matches an attribute with its value.
	allowedAttribute = regexp.MustCompile(`^(id=md-|href=(#md-|/files/|(?i:https?|mailto|tel):)|src=/get/|name=(un)?check$|` +
		`class=(task|round|table|footnotes|footnote-ref|footnote-backref)$|(role|rel|title|alt|align|start|loading|tabindex|value|data-key|aria-checked|aria-label)=)`)
)

// FuzzDocument checks that a text cannot inject markup, and that each checkbox leads to its own byte.
func FuzzDocument(f *testing.F) {
	for _, source := range commonmarktest.PathologicalInputs(3) {
		f.Add(source)
	}
	f.Add(nestedTasks)
	f.Add("- [ ] \"><i> ![<b>](x.jpg) [a](vbscript:x) <ftp://a> a@b.example www.a.example[^1]\n\n[^1]: <form>\n\n|a|\n|-|\n```\"><x>\n")
	f.Add("- # [ ] a\n-\t[\t]\n- [ ] a\n  |b|\n  |-|\n- [a]: b\n  [x] c\n  ===\n")
	f.Fuzz(func(t *testing.T, source string) {
		rendered, err := RenderDocument(source, testOptions)
		if err != nil || len(source) > 2000 {
			return
		}
		for z := html.NewTokenizer(strings.NewReader(rendered)); z.Next() != html.ErrorToken; {
			token := z.Token()
			if token.Type != html.TextToken && !allowedTag.MatchString(token.Data) {
				t.Fatalf("%q gives %v", source, token)
			}
			for _, a := range token.Attr {
				if !allowedAttribute.MatchString(a.Key + "=" + a.Val) {
					t.Fatalf("%q gives %v", source, token)
				}
			}
		}
		lines := strings.Split(source, "\n")
		for _, id := range taskIDs(rendered) {
			task, err := FindTask(source, id)
			if err != nil {
				t.Fatalf("%q: %v", source, err)
			}
			box := lines[task.Line][task.Column-1 : task.Column+2]
			if box[0] != '[' || box[2] != ']' || strings.EqualFold(box, "[x]") != task.IsChecked {
				t.Fatalf("%q: a task is at %q", source, box)
			}
		}
	})
}
