package page

import (
	"errors"
	"io"
	"mime/multipart"
	"net/http"

	"redhen/appliance/files/budget"
	"redhen/provision/pair/qr"
)

// ParseQRPhotoForm parses a multipart form whose field "photo" is a photo of a QR code. It returns
// the other fields and the decoded text. If the code cannot be read, that field has an error.
func (request *Request) ParseQRPhotoForm() (f *Form, text string) {
	values, text, err := request.readQRPhotoForm()
	f = request.NewFormWithValues(request.RestoreSavedPasswords(values))
	switch {
	case errors.Is(err, errNoPhoto):
		f.AddError("photo", "required.photo")
	case err != nil && (!f.SetError(err, "photo") || f.Error != ""):
		f.Error = ""
		f.AddError("photo", "error.no-code")
	}
	return f, text
}

var errNoPhoto = errors.New("no photo was chosen")

// readQRPhotoForm reads a multipart form that has a photo of a QR code. It returns the other fields
// and the decoded text.
func (request *Request) readQRPhotoForm() (values map[string]string, text string, err error) {
	values, err = map[string]string{}, errNoPhoto
	select {
	case request.qrDecodeSlot <- struct{}{}:
		defer func() { <-request.qrDecodeSlot }()
	case <-request.R.Context().Done():
		return values, "", request.R.Context().Err()
	}
	request.R.Body = http.MaxBytesReader(request.W, request.R.Body, qr.MaxPhotoBytes+MaxFormBytes)
	mr, readErr := request.R.MultipartReader()
	if readErr != nil {
		return values, "", errNoPhoto
	}
	bytesLeft := int64(MaxFormBytes)
	for {
		part, readErr := mr.NextPart()
		if readErr != nil {
			return values, text, err // the form has ended, or was cut short
		}
		if part.FileName() != "" {
			if err = budget.Reserve(request.R.Context(), budget.TotalBytes); err == nil { // memory for the photo and its decoded pixels
				text, err = qr.Decode(part)
			}
			continue
		}
		bytesLeft -= readTextField(part, values, bytesLeft)
	}
}

// readTextField reads up to limit bytes of a field that is not a file, and stores them in values.
// It returns the number of bytes read.
func readTextField(part *multipart.Part, values map[string]string, limit int64) int64 {
	b, err := io.ReadAll(io.LimitReader(part, limit))
	if err == nil && part.FormName() != "photo" {
		values[part.FormName()] = string(b)
	}
	return int64(len(b))
}
