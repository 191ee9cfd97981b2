package page

import (
	"slices"
	"strings"
)

// shortenMajorityMessage returns the short form of a message which says that too few houses are
// online, or nil for any other message. Such a message ends with where to report a lost house, because
// apps and commands show it too. A page has a button instead, and only the first sentence in bold.
func (request *Request) shortenMajorityMessage(text string) *Flash {
	problem, _, found := strings.Cut(request.Translator.WithoutLinks(text), " "+request.Translate("majority.advice"))
	if !found || request.UserSession.Account == "" {
		return nil
	}
	short := &Flash{Text: problem, Link: "/circle", LinkText: request.Translate("go.circle")}
	if heading, rest, found := strings.Cut(problem, ". "); found {
		short.Text = heading + "."
		short.Details = []string{rest}
	}
	if request.IsPartitioned == nil || request.TakeoverSigners == nil || !request.IsPartitioned() {
		return short
	}
	short.Details = append(short.Details, request.WithTakeoverAdvice(request.Translate("circle.apart")))
	short.Link = "/circle/takeover"
	short.LinkText = request.Translate("learn-more")
	if slices.Contains(request.TakeoverSigners(), request.UserSession.Account) {
		short.LinkText = request.Translate("circle.apart.link")
	}
	return short
}

// shortenMajorityMessages applies [Request.shortenMajorityMessage] to the messages of a page.
func (request *Request) shortenMajorityMessages(p *Page) {
	if p.Form != nil {
		p.Form.majorityMessage = request.shortenMajorityMessage(p.Form.Error)
	}
	if p.Flash != nil && p.Flash.UndoURL == "" {
		if short := request.shortenMajorityMessage(p.Flash.Text); short != nil {
			short.Details = append(short.Details, p.Flash.Details...)
			p.Flash = short
		}
	}
	if body, ok := p.Body.(Message); ok {
		if short := request.shortenMajorityMessage(body.Text); short != nil {
			body.Text = strings.Join(append([]string{short.Text}, short.Details...), " ")
			body.Link, body.LinkText = short.Link, short.LinkText
			p.Body = body
		}
	}
}

// MajorityMessage returns the short form of Error if that says that too few houses are online, and
// otherwise nil.
func (f *Form) MajorityMessage() *Flash { return f.majorityMessage }
