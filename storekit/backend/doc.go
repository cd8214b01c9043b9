// Package backend provides helpers that most backends need: parsing server URLs,
// credentials and TLS options; classifying errors and adding hints for operators;
// paginating recalls; and comparing server versions.
//
// [TLSOptions] gives the TLS options the same names and meanings in every backend.
// Options given as "@FILE" and certificate files can change while a service runs, so
// read them each time a connection is opened: pass the result of
// [storekit.Config].Current to [Form.ParseURL], and call [Login] and [TLS] again.
package backend
