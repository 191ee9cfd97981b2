package i18n

import "redhen/provision/text/collation"

// FormatFileNames formats a list of file names, each in quotes. If more is positive, the list ends
// by saying how many further files there are.
func (tr *Translator) FormatFileNames(names []string, more int) string {
	var list []string
	for _, name := range names {
		list = append(list, tr.Translate("list.name", "name", collation.DisplayName(name)))
	}
	if more > 0 {
		list = append(list, tr.Translate("list.more", "n", more))
	}
	return tr.JoinList(list)
}
