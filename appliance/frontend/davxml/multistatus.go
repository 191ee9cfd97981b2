package davxml

import (
	"bufio"
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"
)

// PropLookup gives the value of a property as XML, in which elements have the fixed prefixes; false when there is none.
type PropLookup func(xml.Name) (value string, ok bool)

// MultistatusWriter is a multistatus on its way. Whatever can fail is read before it begins: half a list looks like a short one.
type MultistatusWriter struct {
	out          *bufio.Writer
	requested    PropRequest
	prefixes     map[string]string // by namespace
	missingProps []xml.Name        // of the last response; its room serves the next
}

// BeginMultistatus answers 207. The names beyond those asked for are all others that Statuses will be given.
func BeginMultistatus(w http.ResponseWriter, requested PropRequest, extraNames ...xml.Name) *MultistatusWriter {
	w.Header().Set("Content-Type", ContentType)
	w.WriteHeader(http.StatusMultiStatus)
	a := &MultistatusWriter{out: bufio.NewWriterSize(w, 32<<10), requested: requested, prefixes: map[string]string{"": ""}}
	a.write(xmlDeclaration, "<d:multistatus")
	for _, p := range fixedPrefixes() {
		a.declareNamespace(p[0], p[1])
	}
	for _, n := range append(extraNames, requested.Names...) {
		if _, known := a.prefixes[n.Space]; !known {
			a.declareNamespace("x"+strconv.Itoa(len(a.prefixes)), n.Space)
		}
	}
	a.write(">")
	return a
}

func (a *MultistatusWriter) declareNamespace(prefix, namespace string) {
	a.prefixes[namespace] = prefix + ":"
	a.write(" xmlns:", prefix, `="`, EscapeText(namespace), `"`)
}

// write leaves errors to the connection: a program that has left reads no more.
func (a *MultistatusWriter) write(parts ...string) {
	for _, s := range parts {
		a.out.WriteString(s)
	}
}

// WriteResponse tells the properties of one path: those asked for, or else those of usual that it has.
func (a *MultistatusWriter) WriteResponse(path string, defaults []xml.Name, props PropLookup) {
	names, named := a.requested.Names, len(a.requested.Names) > 0
	if !named {
		names = defaults
	}
	missing := a.missingProps[:0]
	a.write("<d:response>", HrefElement(path), "<d:propstat><d:prop>")
	for _, n := range names {
		switch value, ok := props(n); {
		case ok && a.requested.OnlyNames:
			a.writeElement(n, "")
		case ok:
			a.writeElement(n, value)
		case named:
			missing = append(missing, n)
		}
	}
	a.write("</d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat>")
	a.writePropstat(PropStatus{http.StatusNotFound, missing})
	a.missingProps = missing
	a.write("</d:response>")
}

// PropStatus is what became of some properties.
type PropStatus struct {
	Code  int
	Names []xml.Name
}

// WritePropStatuses tells what became of the properties that were to be changed at a path.
func (a *MultistatusWriter) WritePropStatuses(path string, all ...PropStatus) {
	a.write("<d:response>", HrefElement(path))
	for _, s := range all {
		a.writePropstat(s)
	}
	a.write("</d:response>")
}

// WriteStatus tells of a path that has no properties to tell.
func (a *MultistatusWriter) WriteStatus(path string, code int) {
	a.write("<d:response>", HrefElement(path), statusXML(code), "</d:response>")
}

// End ends the document, behind XML that stands after the responses, if there is any.
func (a *MultistatusWriter) End(trailerXML ...string) {
	a.write(trailerXML...)
	a.write("</d:multistatus>\n")
	a.out.Flush()
}

func (a *MultistatusWriter) writePropstat(s PropStatus) {
	if len(s.Names) == 0 {
		return
	}
	a.write("<d:propstat><d:prop>")
	for _, n := range s.Names {
		a.writeElement(n, "")
	}
	a.write("</d:prop>", statusXML(s.Code), "</d:propstat>")
}

func (a *MultistatusWriter) writeElement(n xml.Name, value string) {
	prefix := a.prefixes[n.Space]
	if value == "" {
		a.write("<", prefix, n.Local, "/>")
		return
	}
	a.write("<", prefix, n.Local, ">", value, "</", prefix, n.Local, ">")
}

func statusXML(code int) string {
	return "<d:status>HTTP/1.1 " + strconv.Itoa(code) + " " + http.StatusText(code) + "</d:status>"
}

// StatusError is an error with the status that a protocol has for it.
type StatusError struct {
	Status int
	// Condition is XML that names what was not met, such as "<d:valid-sync-token/>"; it may be empty.
	Condition string
	// Err is the cause for which package space has words; nil says that the program asked for the impossible.
	Err error
}

// Error names the status.
func (r *StatusError) Error() string {
	return "refused with " + strconv.Itoa(r.Status) + " " + r.Condition
}

// Unwrap returns the cause.
func (r *StatusError) Unwrap() error { return r.Err }

// WriteError answers with a sentence in the form in which apps show it to people.
func WriteError(w http.ResponseWriter, code int, condition, message string) {
	var b strings.Builder
	b.WriteString(xmlDeclaration + "<d:error")
	for _, p := range fixedPrefixes() {
		b.WriteString(" xmlns:" + p[0] + `="` + p[1] + `"`)
	}
	b.WriteString("><s:exception>" + exceptionName(code) + "</s:exception><s:message>" + EscapeText(message) + "</s:message>" + condition + "</d:error>\n")
	w.Header().Set("Content-Type", ContentType)
	w.WriteHeader(code)
	w.Write([]byte(b.String()))
}

// exceptionName returns the name by which apps tell refusals apart. They take Sabre's name
// for 503 for a server in maintenance, and stop sending, too: so that one is our own.
func exceptionName(code int) string {
	name := strings.ReplaceAll(http.StatusText(code), " ", "")
	switch code {
	case http.StatusUnauthorized:
		name = "NotAuthenticated"
	case http.StatusServiceUnavailable:
		return "NotNow"
	}
	return `Sabre\DAV\Exception\` + name
}
