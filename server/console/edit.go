package console

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

type editorPage struct {
	*api.Message
	Path             string
	Text, Properties string // the content of the form
	Base64           bool   // Text is encoded, because a textarea would alter the body
	IsJSON           bool

	Reviewed                 string // identifies the content that the diffs show; "" before the review
	BodyDiff, PropertiesDiff []view.DiffLine
	Warning                  string
}

func (v *visit) openEditor() (*editorPage, error) {
	m, path, err := v.requestedMessage()
	if err != nil {
		return nil, err
	}
	if err := v.admin.AuthorizeEdit(v.ctx, *v.user, path, m.SequenceNumber); err != nil {
		return nil, err
	}
	if reason := whyNotEditable(m.Stored); reason != "" {
		return nil, broker.ErrLockedHeader.With("%s", reason)
	}
	p := &editorPage{Message: &m, Path: path, Properties: propertyLines(m.Stored.Properties, m.Stored.PropertyTypes)}
	if p.Text, p.Base64 = editableText(m.Bytes()); !p.Base64 {
		_, p.IsJSON = view.IndentJSON(p.Text)
	}
	own := []string{"message_id", url.QueryEscape(m.MessageID)}
	p.Text, p.Properties = v.Typed("message/edit", "body", p.Text, own...), v.Typed("message/edit", "properties", p.Properties, own...)
	return p, nil
}

// editableText returns a body as the content of a textarea, in base64 if that would alter it.
func editableText(body []byte) (text string, isBase64 bool) {
	if !utf8.Valid(body) || bytes.ContainsRune(body, 0) || hasMixedLineEndings(string(body)) {
		return base64.StdEncoding.EncodeToString(body), true
	}
	return unixLines(string(body)), false
}

// editedBody undoes editableText, with the line endings of the original.
func editedBody(text string, isBase64 bool, original []byte) ([]byte, error) {
	if isBase64 {
		body, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
		if err != nil {
			return nil, broker.ErrInvalid.With("the body is not valid base64: %v", err)
		}
		return body, nil
	}
	if bytes.Contains(original, []byte("\r\n")) {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return []byte(text), nil
}

// hasMixedLineEndings reports whether text has carriage returns, other than in a consistent CRLF.
func hasMixedLineEndings(text string) bool {
	returns := strings.Count(text, "\r")
	return returns > 0 && (returns != strings.Count(text, "\r\n") || returns != strings.Count(text, "\n"))
}

func (v *visit) renderEditor(p *editorPage) error {
	return v.render("edit", "deadletters", fmt.Sprintf("Edit message %d", p.SequenceNumber), p)
}

// editMessage shows the diff of the form's content, and applies it once the user has confirmed exactly that content.
func editMessage(v *visit, p *editorPage) error {
	if v.Param("action") == "indent" {
		indented, ok := view.IndentJSON(p.Text)
		if !ok {
			return broker.ErrInvalid.With("the body is not valid JSON, so it was left as it is")
		}
		p.Text = indented
		return v.renderEditor(p)
	}
	req, err := p.request()
	if err != nil {
		return err
	}
	p.review(&req)
	if len(p.BodyDiff)+len(p.PropertiesDiff) == 0 {
		return broker.ErrInvalid.With("nothing has changed: edit the body or a property")
	}
	p.Reviewed = fmt.Sprintf("%x", sha256.Sum256([]byte(p.Text+"\x00"+p.Properties)))
	if v.Param("action") != "apply" || v.Param("reviewed") != p.Reviewed {
		return v.renderEditor(p)
	}
	edited, err := v.admin.EditMessage(v.ctx, req)
	if err != nil {
		return err
	}
	return v.done(v.messageURL(broker.ParsePath(p.Path).Entity, edited.NewSequenceNumber),
		fmt.Sprintf("Resubmitted as message %d. The original stays in the dead-letter queue, marked as edited.", edited.NewSequenceNumber))
}

// request converts the content of the form.
func (p *editorPage) request() (api.EditRequest, error) {
	req := api.EditRequest{Path: p.Path, SequenceNumber: p.SequenceNumber}
	body, err := editedBody(p.Text, p.Base64, p.Bytes())
	if err != nil {
		return req, err
	}
	var edited api.Outgoing
	if err := parseProperties(&edited, p.Properties); err != nil {
		return req, err
	}
	req.Body, req.Properties, req.PropertyTypes = &body, edited.Properties, edited.PropertyTypes
	for _, name := range editableProperties(p.Stored.Properties) {
		if _, kept := edited.Properties[name]; !kept {
			req.RemoveProperties = append(req.RemoveProperties, name)
		}
	}
	return req, nil
}

func (p *editorPage) review(req *api.EditRequest) {
	p.BodyDiff, p.Warning = diffBodies(p.Bytes(), *req.Body, p.Base64)
	p.PropertiesDiff = view.Diff(propertyLines(p.Stored.Properties, p.Stored.PropertyTypes), propertyLines(req.Properties, req.PropertyTypes))
}

// diffBodies compares JSON indented, so that a change in a one-line document stands out.
func diffBodies(original, edited []byte, isBinary bool) (diff []view.DiffLine, warning string) {
	before, after := string(original), string(edited)
	indentedBefore, wasJSON := view.IndentJSON(before)
	indentedAfter, isJSON := view.IndentJSON(after)
	switch {
	case isBinary:
		before, after = view.HexLines(original), view.HexLines(edited)
	case wasJSON && isJSON && indentedBefore != indentedAfter:
		before, after = indentedBefore, indentedAfter
	case wasJSON && !isJSON:
		warning = "The body was JSON, and no longer is."
	}
	return view.Diff(before, after), warning
}
