"""The protocol logic of one server, without I/O. The checker, reference server and trace validator share it.

A handler takes ``me`` (the `Server` that runs it), an input, and ``out`` (an `Outbox` for messages and events).
It changes only ``me``. A failed ``require`` means that the handler is not enabled in this state.

May import `catalog`, `scope`, `assertions` and `state` of `zabcheck.model.zookeeper`, the shared modules of
`zabcheck.model`, and the modeling primitives of `zabcheck.checker`.
"""
