package davxml

import (
	"bufio"
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"
)

// Props gives the value of a property as XML, in which elements have the fixed prefixes; false when there is none.
type Props func(xml.Name) (value string, ok bool)

// Answer is a multistatus on its way. Whatever can fail is read before it begins: half a list looks like a short one.
type Answer struct {
	out      *bufio.Writer
	asked    Asked
	prefixes map[string]string // by namespace
	missing  []xml.Name        // of the last response; its room serves the next
}

// Begin answers 207. The names beyond those asked for are all others that Statuses will be given.
func Begin(w http.ResponseWriter, asked Asked, more ...xml.Name) *Answer {
	w.Header().Set("Content-Type", ContentType)
	w.WriteHeader(http.StatusMultiStatus)
	a := &Answer{out: bufio.NewWriterSize(w, 32<<10), asked: asked, prefixes: map[string]string{"": ""}}
	a.write(declaration, "<d:multistatus")
	for _, p := range prefixes() {
		a.declare(p[0], p[1])
	}
	for _, n := range append(more, asked.Names...) {
		if _, known := a.prefixes[n.Space]; !known {
			a.declare("x"+strconv.Itoa(len(a.prefixes)), n.Space)
		}
	}
	a.write(">")
	return a
}

func (a *Answer) declare(prefix, space string) {
	a.prefixes[space] = prefix + ":"
	a.write(" xmlns:", prefix, `="`, Text(space), `"`)
}

// write leaves errors to the connection: a program that has left reads no more.
func (a *Answer) write(parts ...string) {
	for _, s := range parts {
		a.out.WriteString(s)
	}
}

// Response tells the properties of one path: those asked for, or else those of usual that it has.
func (a *Answer) Response(path string, usual []xml.Name, props Props) {
	names, named := a.asked.Names, len(a.asked.Names) > 0
	if !named {
		names = usual
	}
	missing := a.missing[:0]
	a.write("<d:response>", Href(path), "<d:propstat><d:prop>")
	for _, n := range names {
		switch value, ok := props(n); {
		case ok && a.asked.OnlyNames:
			a.element(n, "")
		case ok:
			a.element(n, value)
		case named:
			missing = append(missing, n)
		}
	}
	a.write("</d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat>")
	a.propstat(Status{http.StatusNotFound, missing})
	a.missing = missing
	a.write("</d:response>")
}

// Status is what became of some properties.
type Status struct {
	Code  int
	Names []xml.Name
}

// Statuses tells what became of the properties that were to be changed at a path.
func (a *Answer) Statuses(path string, all ...Status) {
	a.write("<d:response>", Href(path))
	for _, s := range all {
		a.propstat(s)
	}
	a.write("</d:response>")
}

// Failed tells of a path that has no properties to tell.
func (a *Answer) Failed(path string, code int) {
	a.write("<d:response>", Href(path), status(code), "</d:response>")
}

// End ends the document, behind XML that stands after the responses, if there is any.
func (a *Answer) End(last ...string) {
	a.write(last...)
	a.write("</d:multistatus>\n")
	a.out.Flush()
}

func (a *Answer) propstat(s Status) {
	if len(s.Names) == 0 {
		return
	}
	a.write("<d:propstat><d:prop>")
	for _, n := range s.Names {
		a.element(n, "")
	}
	a.write("</d:prop>", status(s.Code), "</d:propstat>")
}

func (a *Answer) element(n xml.Name, value string) {
	prefix := a.prefixes[n.Space]
	if value == "" {
		a.write("<", prefix, n.Local, "/>")
		return
	}
	a.write("<", prefix, n.Local, ">", value, "</", prefix, n.Local, ">")
}

func status(code int) string {
	return "<d:status>HTTP/1.1 " + strconv.Itoa(code) + " " + http.StatusText(code) + "</d:status>"
}

// Refusal is an error with the status that a protocol has for it.
type Refusal struct {
	Status int
	// Condition is XML that names what was not met, such as "<d:valid-sync-token/>"; it may be empty.
	Condition string
	// Err is the cause for which package space has words; nil says that the program asked for the impossible.
	Err error
}

// Error names the status.
func (r *Refusal) Error() string { return "refused with " + strconv.Itoa(r.Status) + " " + r.Condition }

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.Err }

// Refuse answers with a sentence in the form in which apps show it to people.
func Refuse(w http.ResponseWriter, code int, condition, sentence string) {
	var b strings.Builder
	b.WriteString(declaration + "<d:error")
	for _, p := range prefixes() {
		b.WriteString(" xmlns:" + p[0] + `="` + p[1] + `"`)
	}
	b.WriteString("><s:exception>" + exception(code) + "</s:exception><s:message>" + Text(sentence) + "</s:message>" + condition + "</d:error>\n")
	w.Header().Set("Content-Type", ContentType)
	w.WriteHeader(code)
	w.Write([]byte(b.String()))
}

// exception returns the name by which apps tell refusals apart. They take Sabre's name
// for 503 for a server in maintenance, and stop sending, too: so that one is our own.
func exception(code int) string {
	name := strings.ReplaceAll(http.StatusText(code), " ", "")
	switch code {
	case http.StatusUnauthorized:
		name = "NotAuthenticated"
	case http.StatusServiceUnavailable:
		return "NotNow"
	}
	return `Sabre\DAV\Exception\` + name
}
