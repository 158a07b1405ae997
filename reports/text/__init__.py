"""Plain-text formatting that is shared by terminal, HTML and CI output. Nothing here prints.

May import the result and event types of ``checker`` and ``traces``, ``model.formatting``, and msgspec.
"""
