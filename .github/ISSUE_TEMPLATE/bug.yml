name: Bug report
description: Report incorrect behavior. For a vulnerability, follow SECURITY.md instead.
labels: [bug]
body:
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: Say what you did, what you expected, and what you saw. Include the job's settings and the relevant log lines.
    validations:
      required: true

  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `anarchon --version`, or the version in your go.mod. If you built from a clone, give its commit. If your instances differ, list each version.
    validations:
      required: true

  - type: input
    id: store
    attributes:
      label: Store
      description: The server and its version, the strategy, and any cluster, pooler or managed service.
      placeholder: PostgreSQL 18 behind PgBouncer
    validations:
      required: true

  - type: textarea
    id: doctor
    attributes:
      label: Output of doctor
      description: Run `anarchon doctor -store URL` with the options of your service. Remove anything that must not be public.
      render: text
