package compose

import (
	"slices"
	"strings"
)

// normalize rewrites the short forms of a service's keys, so that two definitions can be merged.
func (l *loader) normalize(service *node) *node {
	var fields []*node
	for _, f := range l.mapping(service) {
		switch {
		case f.kind == kindList && slices.Contains([]string{"environment", "labels", "annotations", "sysctls"}, f.key):
			f = l.pairsToMapping(f)
		case f.kind == kindList && (f.key == "depends_on" || f.key == "networks"):
			f = l.namesToMapping(f)
		case f.kind == kindScalar && slices.Contains([]string{"env_file", "label_file", "tmpfs"}, f.key):
			f = f.withItems(kindList, f)
		}
		fields = append(fields, f)
	}
	return service.withItems(kindMapping, fields...)
}

// pairsToMapping converts a list of NAME=VALUE. A name without a value is null.
func (l *loader) pairsToMapping(list *node) *node {
	mapping := list.withItems(kindMapping)
	mapping.isPairList = true
	for _, item := range list.items {
		if item.kind != kindScalar {
			l.reject(item, "compose.problem.pair")
			continue
		}
		mapping.items = append(mapping.items, splitPair(item))
	}
	return mapping
}

// splitPair converts NAME=VALUE to a field.
func splitPair(item *node) *node {
	name, value, hasValue := strings.Cut(item.text, "=")
	field := item.withKey(name)
	field.text = value
	if !hasValue {
		field.kind = kindNull
	}
	return field
}

func (l *loader) namesToMapping(list *node) *node {
	mapping := list.withItems(kindMapping)
	for _, item := range list.items {
		entry := item.withItems(kindNull)
		if l.isDocker && list.key == "depends_on" { // the short form also overrides the condition of the long one
			entry = item.withItems(kindMapping, item.withText("condition", "service_started"))
		}
		mapping.items = append(mapping.items, entry.withKey(l.text(item)))
	}
	return mapping
}

// merge applies an override to a value, by the rules of the Compose specification ("Merge and
// override"). Either may be nil. Of two list items with the same target, the readers take the last.
func (l *loader) merge(base, override *node) *node {
	if l.isDocker && base != nil && override != nil && base.key == "environment" {
		return l.mergeEnvironment(base, override)
	}
	return l.mergeValues(base, override)
}

// mergeEnvironment merges the variables of a service, of which Docker Compose then has a list.
func (l *loader) mergeEnvironment(base, override *node) *node {
	merged := l.mergeValues(base, override)
	if base.tag == "!reset" || override.tag == "!override" {
		return merged
	}
	merged = merged.withKey(merged.key)
	merged.isPairList = true
	return merged
}

func (l *loader) mergeValues(base, override *node) *node {
	switch {
	case base == nil:
		return override
	case override == nil:
		return base
	case l.isDocker && (base.tag == "!reset" || override.tag == "!override"):
		return override
	case override.kind == kindNull && l.ignoresNull(base):
		return base
	case override.tag == "!override" || base.kind != override.kind:
		return override
	case !l.spend(&l.valuesLeft, len(base.items), override.Position):
		return override
	case base.kind == kindMapping:
		return override.withItems(kindMapping, l.mergeFields(base, override.items)...)
	case base.kind == kindList && !isCommand(base):
		return override.withItems(kindList, slices.Concat(base.items, override.items)...)
	}
	return override
}

func isCommand(n *node) bool {
	return slices.Contains([]string{"command", "entrypoint", "test"}, n.key)
}

// ignoresNull reports whether a value stays as it is if an override has null in its place.
func (l *loader) ignoresNull(base *node) bool {
	if l.isDocker {
		return !isCommand(base)
	}
	return base.kind != kindScalar
}

func (l *loader) mergeFields(base *node, overrides []*node) []*node {
	fields := slices.Clone(base.items)
	index := map[string]int{}
	for i, f := range fields {
		index[f.key] = i
	}
	for _, f := range overrides {
		i, exists := index[f.key]
		switch {
		case !exists:
			index[f.key] = len(fields)
			fields = append(fields, f)
		case f.tag == "!reset" && l.isDocker && base.isPairList && fields[i].tag != "!reset":
			l.AddNote(f.Position, "compose.note.reset", "name", keyName(f))
		case f.tag == "!reset":
			fields[i] = f
		case l.isDocker && base.key == "environment": // null means the value from .env
			fields[i] = f
		default:
			fields[i] = l.merge(fields[i], f)
		}
	}
	return fields
}

// withoutTags returns a value in which the tags !reset and !override have been carried out, so that they
// do not apply to a further merge.
func withoutTags(n *node) *node {
	if n.tag == "!override" {
		n = n.withKey(n.key)
		n.tag = ""
	}
	if n.kind != kindMapping {
		return n
	}
	kept := n.withItems(kindMapping)
	kept.isPairList = n.isPairList
	for _, f := range n.items {
		if f.tag != "!reset" {
			kept.items = append(kept.items, withoutTags(f))
		}
	}
	return kept
}
