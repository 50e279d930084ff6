//go:build !libxml2

package validate

// compileXML checks the documents of a collection as far as that is possible without XML Schema.
func compileXML(schemas [][]byte) (checkFunc, error) {
	if _, err := newCollection(schemas); err != nil {
		return nil, err
	}
	return nil, ErrNoXMLSchema
}
