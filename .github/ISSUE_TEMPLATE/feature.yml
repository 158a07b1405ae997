name: Feature request
description: A question about ZooKeeper, an ensemble or a protocol that zabcheck should answer
body:
  - type: textarea
    id: question
    attributes:
      label: Use case
      description: "For example: an operator wants to know which server may be deleted."
    validations:
      required: true
  - type: textarea
    id: today
    attributes:
      label: Current workaround
