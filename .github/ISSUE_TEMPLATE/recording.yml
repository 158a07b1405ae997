name: Wrong result from validate
description: zabcheck validate reports a false violation, misses a real one, or cannot read a file
body:
  - type: markdown
    attributes:
      value: |
        Issues are public. `--redact` replaces hosts, paths and values in zabcheck's output with pseudonyms.
        The recording itself is not redacted: attach the report, not the logs.
  - type: textarea
    id: printed
    attributes:
      label: Output of zabcheck validate --redact
      render: text
    validations:
      required: true
  - type: textarea
    id: happened
    attributes:
      label: Actual course of the incident
    validations:
      required: true
  - type: textarea
    id: page
    attributes:
      label: HTML report from zabcheck validate --redact --html report.html
      description: Attach the report as a zip file.
  - type: input
    id: release
    attributes:
      label: ZooKeeper release and zabcheck --version
    validations:
      required: true
