package templates

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

// renderText returns the Markdown and HTML pages of a starter, concatenated.
func renderText(t *testing.T, s Starter, answers Answers, tr *i18n.Translator) (markdown, html string) {
	t.Helper()
	files, err := s.Render("Title", answers, tr)
	if err != nil {
		t.Fatal(err)
	}
	text := map[string]string{}
	fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error {
		b, _ := fs.ReadFile(files, name) // reading a folder fails and leaves b empty
		text[path.Ext(name)] += string(b)
		return nil
	})
	return text[".md"], text[".html"]
}

// TestRender_PublishesNoPlaceholders renders every starter in every language with every combination
// of answers. Each line of Markdown must hold an answer or be one of the few kinds of fixed line, so
// new sample text fails the test however it is worded.
func TestRender_PublishesNoPlaceholders(t *testing.T) {
	var (
		frontMatter = regexp.MustCompile(`(?sm)^---\n.*?^---\n`)
		fixedLine   = regexp.MustCompile(`^(|##? .*|!\[Illustration .*\]\(picture\.svg\)|\[.*\]\(\w+\)|[-| ]+|You’re invited!|Du bist eingeladen!)$`)
		placeholder = regexp.MustCompile(`(?i)example|beispiel|platzhalter|placeholder[^=]|lorem|<no value>|mailto:[?)"]|\w@\w`)
		emptyPart   = regexp.MustCompile(`(?m)^## .*\n*(#|\z)|---\|\n*(\n\n|\z)|\*\*(, |\*\*)|, \*\*`)
	)
	for _, s := range Starters() {
		for _, tr := range i18n.Languages() {
			for subset := range 1 << len(s.Questions) {
				answers := Answers{}
				for i, q := range s.Questions {
					if answers[q.Name] = " \n"; subset>>i&1 == 1 {
						answers[q.Name] = "ANSWER" + q.Name
					}
				}
				markdown, html := renderText(t, s, answers, tr)
				if found := placeholder.FindString(markdown+html) + emptyPart.FindString(markdown); found != "" {
					t.Fatalf("%s, %s publishes %q:\n%s", s.ID, tr.Lang(), found, markdown)
				}
				for line := range strings.SplitSeq(frontMatter.ReplaceAllString(markdown, ""), "\n") {
					if !strings.Contains(line, "ANSWER") && !fixedLine.MatchString(line) {
						t.Fatalf("%s, %s publishes the sample text %q", s.ID, tr.Lang(), line)
					}
				}
				for _, q := range s.Questions {
					if !strings.Contains(markdown, strings.TrimSpace(answers[q.Name])) || !tr.HasMessage(q.LabelKey) {
						t.Fatalf("%s, %s omits the answer to %q, or has no label for it", s.ID, tr.Lang(), q.Name)
					}
				}
			}
		}
	}
}

func TestAnswerKind_FormatsAndEscapes(t *testing.T) {
	for _, c := range []struct {
		kind         AnswerKind
		answer, want string
	}{
		{Date, "2027-06-12", "Samstag, 12. Juni 2027"},
		{Line, " a |\n*b* <i> {{title}}", `a \| \*b\* \<i\> {{title}}`},
		{Paragraphs, "1. Mai\r\n---\r\n\r\n    # a\r\n", "1\\. Mai\n\\---\n\n\\# a"},
		{Email, "a+b?c#d@hens.example", "a+b%3Fc%23d@hens.example"},
	} {
		if got := c.kind.markdown(c.answer, i18n.ForLanguage("de")); got != c.want {
			t.Errorf("%s %q: got %q, want %q", c.kind, c.answer, got, c.want)
		}
	}
}
