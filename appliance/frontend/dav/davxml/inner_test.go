package davxml

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestInnerXML_IsSelfContained(t *testing.T) {
	e, err := ReadBody(httptest.NewRequest("REPORT", "/", strings.NewReader(`<a xmlns:p="urn:p"> &lt;1 <p:b c="&quot;" p:d="2" c="3"><e> x&#13;</e></p:b><p:1/></a>`)))
	if want := `&lt;1<b xmlns="urn:p" c="&quot;"><e xmlns=""> x&#13;</e></b>`; err != nil || e.InnerXML() != want {
		t.Errorf("got %s, %v; want %s", e.InnerXML(), err, want)
	}
	if got := InnerText(e.InnerXML()); got != "<1" {
		t.Errorf("its text: %q", got)
	}
}
