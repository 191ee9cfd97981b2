package sigv4

import (
	"crypto/hmac"
	"encoding/hex"
	"strings"

	"redhen/appliance/feature/buckets/s3/s3error"
)

// FormAccessKeyID returns the key with which the policy of a form upload claims to be signed. The
// names of the fields are in lower case. A form may also have a signature of version 2, which is
// boto3's default and covers the same policy.
func FormAccessKeyID(fields map[string]string) (string, error) {
	id, scope, _ := strings.Cut(fields["x-amz-credential"], "/")
	switch {
	case fields["x-amz-algorithm"] == algorithm && strings.HasSuffix(scope, "/s3/aws4_request") && fields["x-amz-signature"] != "":
		return id, nil
	case id == "" && fields["awsaccesskeyid"] != "" && fields["signature"] != "":
		return fields["awsaccesskeyid"], nil
	case fields["policy"] == "":
		return "", s3error.AccessDenied.Withf("An upload needs a signed policy.")
	}
	return "", s3error.InvalidArgument.Withf("A form with a policy needs x-amz-algorithm, x-amz-credential and x-amz-signature.")
}

// VerifyForm checks that the policy of a form was signed with secret.
func VerifyForm(fields map[string]string, secret string) error {
	claimed, want := fields["signature"], signV2(secret, fields["policy"])
	if _, scope, ok := strings.Cut(fields["x-amz-credential"], "/"); ok {
		claimed, want = fields["x-amz-signature"], hex.EncodeToString(hmacSHA256(signingKey(secret, scope), fields["policy"]))
	}
	if !hmac.Equal([]byte(claimed), []byte(want)) {
		return errWrongSignature
	}
	return nil
}
