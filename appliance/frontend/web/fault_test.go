package web

import (
	"html/template"
	"strings"
	"testing"

	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// TestFaultTemplate_RendersEveryKnownFault checks that every known fault is shown with the same
// five parts in the same order, and without technical jargon.
func TestFaultTemplate_RendersEveryKnownFault(t *testing.T) {
	w := newTestEnv(t)
	known := rules.FaultCatalog(nil)
	if len(known) < 15 {
		t.Fatalf("only %d faults are known", len(known))
	}
	// The names of these pages have the word "device".
	withoutPaths := strings.NewReplacer(i18n.English().SettingsPath("devices"), "", i18n.English().SettingsPath("connect"), "")
	for _, f := range known {
		html := renderFault(t, w, f)
		for _, part := range []string{f.Description, "Is anything lost?", f.DataLossText, "What happens automatically", f.SelfHealingText, "What to do", f.SuggestedAction, "Who can help", f.WhoCanHelpText} {
			i := strings.Index(html, template.HTMLEscapeString(part))
			if part == "" || i < 0 {
				t.Errorf("%s: %q is missing, or not in order:\n%s", f.Code, part, html)
				break
			}
			html = html[i:]
		}
		for _, word := range strings.FieldsFunc(strings.ToLower(f.Description+" "+f.DataLossText+" "+f.SelfHealingText+" "+withoutPaths.Replace(f.SuggestedAction)+" "+f.WhoCanHelpText), func(r rune) bool { return strings.ContainsRune(" .,:;!?“”’", r) }) {
			switch strings.TrimSuffix(word, "s") {
			case "node", "quorum", "raft", "shard", "replica", "term", "peer", "cluster", "user", "device", "error":
				t.Errorf("%s says %q", f.Code, word)
			}
		}
	}
}

func renderFault(t *testing.T, w *testEnv, f status.Fault) string {
	t.Helper()
	html, err := w.newPageRequest("GET", "/").RenderFragment("home", "fault", faultCard{Fault: f})
	if err != nil {
		t.Fatal(err)
	}
	return html
}

// TestFaultTemplate_ExactHTML compares the HTML of the fault template with the exact expected
// output.
func TestFaultTemplate_ExactHTML(t *testing.T) {
	w := newTestEnv(t)
	f := status.Fault{Code: "hot", Severity: status.SeverityCritical, Description: "A <house> burns.", DataLossText: "No.", SelfHealingText: "All.", SuggestedAction: "Wait.", WhoCanHelpText: "Ben.", TechnicalDetails: []string{"shard 7"}}
	want := `<article class="fault danger"><h3>A &lt;house&gt; burns.</h3><dl>
<div><dt>Is anything lost?</dt><dd>No.</dd></div>
<div><dt>What happens automatically</dt><dd>All.</dd></div>
<div class="do"><dt>What to do</dt><dd>Wait.</dd></div>
<div><dt>Who can help</dt><dd>Ben.</dd></div>
</dl>
<p><a href="/help/reference/faults#hot">Learn more</a></p>
<details class="helper"><summary>Technical details</summary><pre>shard 7
</pre></details></article>`
	if got := renderFault(t, w, f); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	f.Severity = status.SeverityInfo
	if got := renderFault(t, w, f); !strings.HasPrefix(got, `<details class="fault note"><summary><h3>`) {
		t.Errorf("good to know:\n%s", got)
	}
}
