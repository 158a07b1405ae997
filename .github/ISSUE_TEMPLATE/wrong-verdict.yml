name: Wrong verdict from check
description: zabcheck reports "holds" or "violated", but the protocol or the code behaves differently
body:
  - type: textarea
    id: command
    attributes:
      label: Command and output
      description: Use --verbose. Include the model file if it is your own.
      render: text
    validations:
      required: true
  - type: textarea
    id: why
    attributes:
      label: Why the verdict is wrong
      description: Name the impossible step or the missing behavior. If you can, cite ZooKeeper's source, a JIRA issue or a log.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: zabcheck --version, Python, system
    validations:
      required: true
