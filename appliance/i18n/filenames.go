package i18n

import "redhen/provision/text/collation"

// FormatFileNames lists names of files, each in quotes, and says how many more there are.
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
