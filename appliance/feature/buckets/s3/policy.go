package s3

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/buckets/s3/s3error"
)

// policy says which form uploads a signature allows.
type policy struct {
	expiration       time.Time
	conditions       []fieldCondition
	minSize, maxSize int64 // of the file
}

// fieldCondition requires that a field of the form is value or, with isPrefix, begins with it.
type fieldCondition struct {
	field, value string
	isPrefix     bool
}

// freeFieldPattern matches the fields that a form may have although its policy does not name them.
var freeFieldPattern = regexp.MustCompile(`^(policy|signature|x-amz-signature|awsaccesskeyid|x-ignore-.*|x-amz-checksum-.*)$`)

// parsePolicy parses a JSON document in base64.
func parsePolicy(encoded string) (p policy, err error) {
	var document map[string]any // unlike in a struct, the names are case-sensitive
	text, encodingErr := base64.StdEncoding.DecodeString(encoded)
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	jsonErr := decoder.Decode(&document)
	conditions, hasConditions := document["conditions"].([]any)
	if p.expiration, err = time.Parse(time.RFC3339, fmt.Sprint(document["expiration"])); err != nil || encodingErr != nil || jsonErr != nil || !hasConditions {
		return p, s3error.InvalidPolicyDocument.Withf("The policy must be JSON in base64, with an expiration and a list of conditions.")
	}
	p.maxSize = math.MaxInt64
	for i, c := range conditions {
		if !p.addCondition(c) {
			return p, s3error.InvalidPolicyDocument.Withf("Condition %d of the policy is not valid.", i+1)
		}
	}
	return p, nil
}

// addCondition adds {"NAME": VALUE}, ["eq" or "starts-with", "$NAME", VALUE] or
// ["content-length-range", MIN, MAX], and reports whether c has one of those forms.
func (p *policy) addCondition(c any) bool {
	exact, _ := c.(map[string]any)
	for field, value := range exact {
		p.conditions = append(p.conditions, fieldCondition{field: strings.ToLower(field), value: fmt.Sprint(value)})
	}
	list, _ := c.([]any)
	if len(list) != 3 {
		return len(exact) > 0
	}
	operator, first, second := strings.ToLower(fmt.Sprint(list[0])), fmt.Sprint(list[1]), fmt.Sprint(list[2])
	if operator == "content-length-range" {
		least, leastErr := strconv.ParseUint(first, 10, 63)
		most, mostErr := strconv.ParseUint(second, 10, 63)
		p.minSize, p.maxSize = max(p.minSize, int64(least)), min(p.maxSize, int64(most))
		return leastErr == nil && mostErr == nil
	}
	field, isField := strings.CutPrefix(strings.ToLower(first), "$")
	p.conditions = append(p.conditions, fieldCondition{field, second, operator == "starts-with"})
	return isField && (operator == "eq" || operator == "starts-with")
}

// check returns an error unless the policy is valid at the time now and allows exactly these fields.
func (p policy) check(fields map[string]string, now time.Time) error {
	if now.After(p.expiration) {
		return s3error.AccessDenied.Withf("Invalid according to Policy: Policy expired.")
	}
	for _, c := range p.conditions {
		if !c.holdsFor(fields[c.field]) {
			return s3error.AccessDenied.Withf("Invalid according to Policy: The condition on the field %.100q does not hold.", c.field)
		}
	}
	for name := range fields {
		if !freeFieldPattern.MatchString(name) && !slices.ContainsFunc(p.conditions, func(c fieldCondition) bool { return c.field == name }) {
			return s3error.AccessDenied.Withf("Invalid according to Policy: Extra input fields: %.100q", name)
		}
	}
	return nil
}

func (c fieldCondition) holdsFor(value string) bool {
	if c.isPrefix && c.field == "content-type" { // a browser uses the last type of a list
		return !slices.ContainsFunc(strings.Split(value, ","), func(s string) bool { return !strings.HasPrefix(strings.TrimSpace(s), c.value) })
	}
	return value == c.value || c.isPrefix && strings.HasPrefix(value, c.value)
}
