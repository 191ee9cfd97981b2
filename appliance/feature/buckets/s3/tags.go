package s3

import (
	"encoding/xml"
	"maps"
	"net/url"
	"slices"
	"unicode/utf8"

	"redhen/appliance/feature/buckets/s3/s3error"
)

const (
	// taggingHeader has an object's tags as a URL query. It is stored in the object's metadata.
	taggingHeader = "x-amz-tagging"

	maxTags, maxTagKeyLen, maxTagValueLen = 10, 128, 256
)

// tagging is the XML form of an object's tags.
type tagging struct{ TagSet struct{ Tag []tag } }

type tag struct{ Key, Value string }

// checkTags validates the value of taggingHeader.
func checkTags(encoded string) error {
	tags, err := url.ParseQuery(encoded)
	isValid := err == nil && len(tags) <= maxTags
	for key, values := range tags {
		isValid = isValid && key != "" && len(values) == 1 && utf8.ValidString(key+"="+values[0]) &&
			utf8.RuneCountInString(key) <= maxTagKeyLen && utf8.RuneCountInString(values[0]) <= maxTagValueLen
	}
	if !isValid {
		return s3error.InvalidTag.Withf("An object has at most %d URL-encoded tags, with distinct keys of 1 to %d characters and values of up to %d.", maxTags, maxTagKeyLen, maxTagValueLen)
	}
	return nil
}

// tagsFromXML converts the field tagging of a form to a value of taggingHeader.
func tagsFromXML(text string) (string, error) {
	var document tagging
	if xml.Unmarshal([]byte(text), &document) != nil {
		return "", errMalformedXML
	}
	tags := url.Values{}
	for _, t := range document.TagSet.Tag {
		tags.Add(t.Key, t.Value)
	}
	return tags.Encode(), nil
}

func (q *request) getObjectTagging() error {
	o, err := q.store.get(q.ctx, objectName(q.key))
	if err != nil {
		return err
	}
	var result tagging
	tags, _ := url.ParseQuery(string(o.Metadata[taggingHeader])) // checkTags has accepted them
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		result.TagSet.Tag = append(result.TagSet.Tag, tag{key, tags.Get(key)})
	}
	return q.sendXML("Tagging", result)
}
