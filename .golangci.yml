# For contributors who have golangci-lint (version 2). CI uses go vet and staticcheck
# (make vet, make lint), which need no installation and are authoritative.
version: "2"

linters:
  default: none
  enable:
    - govet
    - staticcheck  # with gosimple and stylecheck
    - unused
    - ineffassign
    - errorlint    # errors.Is and errors.As instead of == and type assertions
    - bodyclose
    - contextcheck
    - copyloopvar
    - intrange     # for range n
    - usetesting   # t.Context, t.TempDir
    - misspell
    - unconvert
    - wastedassign
    # Disabled linters:
    #   errcheck    reports harmless cases, such as closing a read-only file or writing
    #               to a buffer; review and tests cover the errors that matter
    #   gosec       reports every integer conversion, although inputs are validated
    #   revive      duplicates staticcheck's naming and comment rules, with more noise
    #   exhaustive  some switches over enumerations have a deliberate default case
    #   funlen, gocyclo, cyclop, lll
    #               a protocol rule is easier to read as a single function
    #   testpackage internal tests are needed to cover unexported code
    #   wrapcheck, err113
    #               errors state the value, rule and remedy; most need no sentinel
    #   mnd, varnamelen, wsl, nlreturn
    #               matters of taste
  exclusions:
    generated: strict

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict
