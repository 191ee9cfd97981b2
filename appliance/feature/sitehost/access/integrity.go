package access

import (
	"bytes"
	"net/url"
	"strings"
)

// adaptIntegrity returns a link or script tag in a form that a sandboxed page can load. Every
// request of such a page is cross-origin, so browsers check an integrity attribute only if the tag
// also has crossorigin, and they refuse a response to a request with credentials. A stylesheet of
// the site loses its integrity attribute, because rewriting its URLs changes its hash. Tags that
// refer to other websites are unchanged.
func adaptIntegrity(tag []byte, base string) []byte {
	values := map[string]string{}
	for _, m := range attributePattern.FindAllSubmatch(tag, -1) {
		values[strings.ToLower(string(m[1]))] = strings.ToLower(strings.Trim(string(m[2]), `"' `))
	}
	if u, err := url.Parse(values["href"] + values["src"]); err != nil || u.Host != "" && !strings.HasPrefix(u.Path, withoutCredential(base)) {
		return tag
	}
	return attributePattern.ReplaceAllFunc(tag, func(attribute []byte) []byte {
		name, _, _ := bytes.Cut(attribute, []byte("="))
		switch name := strings.ToLower(string(bytes.TrimSpace(name))); {
		case name == "crossorigin" && values[name] == "use-credentials":
			return []byte(`crossorigin="anonymous"`)
		case name != "integrity":
		case strings.Contains(values["rel"], "stylesheet") || values["as"] == "style":
			return nil
		case !bytes.Contains(bytes.ToLower(tag), []byte(" crossorigin")):
			return append([]byte(`crossorigin="anonymous" `), attribute...)
		}
		return attribute
	})
}
